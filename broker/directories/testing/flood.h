#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "broker/directories/testing/site_load.h"

namespace braid::broker {

/// Fills one small volume with records, and frees it as an operator would. It reports every deletion or configuration
/// change that does not work.
class Flood {
 public:
  /// Chooses the directory. The site must outlive this object, and this object must outlive the load.
  explicit Flood(SimulatedSite& site);

  /// Alternates between writing and deleting. Whenever a call stalls, all records are replaced, so that whatever the
  /// stalled job knows is out of date when it continues.
  void stay_nearly_full();
  /// Adds a fast producer. Returns when that is refused, or when the cleaner has kept up with it for some time.
  void fill(SiteLoad& load);
  /// Deletes some records, while the load keeps filling the disk.
  void free_in_steps();
  /// After the load has ended: deletes all records, and expects the broker to accept writes again.
  void free_all();

 private:
  /// Returns whether the attempt succeeded in time.
  bool insist(std::string_view invariant, const std::string& detail, const std::function<bool()>& attempt);
  bool delete_from(const std::set<NamedPartition>& partitions, std::int64_t percent);
  bool delete_records(const NamedPartition& partition, std::int64_t percent);
  bool free_some();
  void read_targets();
  void write_until(std::int64_t free_bytes);

  SimulatedSite& site_;
  std::string path_;
  std::set<NamedPartition> targets_;  // never empty
};

}  // namespace braid::broker
