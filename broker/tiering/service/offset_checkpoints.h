#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>
#include "broker/tiering/catalog/catalog.h"

namespace braid::broker {

/// Where a partition's log ended at some time.
struct LogEnd {
  protocol::Uuid topic = {};
  std::int32_t index = 0;
  storage::Offset end = {};
};

/// Holds the offsets of groups back until all records that existed when they were read have been uploaded. A restore
/// with those offsets has the output of all input that they skip. No I/O and no clock.
class OffsetCheckpoints {
 public:
  /// Adds the current content of a section.
  void add(CatalogSection section);
  /// Whether something was added since set_log_ends().
  bool needs_log_ends() const;
  /// The ends must have been read after the last add().
  void set_log_ends(std::vector<LogEnd> ends);
  /// Forgets the sections that this broker no longer owns.
  void erase_if(const std::function<bool(const CatalogSection&)>& is_obsolete);

  /// For each section, the newest content whose log ends are all uploaded. It is returned until stored() is called.
  std::vector<CatalogSection> take_due(const std::function<bool(const LogEnd&)>& is_uploaded);
  void stored() { due_.clear(); }

 private:
  struct Waiting {
    CatalogSection section;
    std::shared_ptr<std::vector<LogEnd>> ends;  // those that are not known to be uploaded; null until they are read
  };

  std::map<std::int32_t, std::deque<Waiting>> waiting_;  // oldest first
  std::map<std::int32_t, CatalogSection> due_;
};

}  // namespace braid::broker
