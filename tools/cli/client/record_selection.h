#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/index/record_tag.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// `--key` and `--tag`. A record must have the key, and one of the tags.
struct RecordConditions {
  std::optional<std::string> key;
  std::vector<std::string> tags;

  bool empty() const { return !key && tags.empty(); }
};

/// Selects the records of one topic that meet the conditions. It asks Braid's leaders to skip the others, and says once
/// on standard error if the records have to be scanned instead.
class RecordSelection {
 public:
  /// The session must outlive this object.
  RecordSelection(ClientSession& session, std::string topic, const RecordConditions& conditions);

  /// Reads the topic's configuration, and must precede the other calls. Fails if the topic cannot have tags.
  Outcome<> load();
  bool matches(const protocol::Record& record) const;
  /// An offset before which nothing from `position` on matches. That is `position` if the leader cannot search.
  std::int64_t seek(std::int32_t leader, std::int32_t partition, std::int64_t position);

 private:
  Outcome<std::int64_t> request_seek(std::int32_t leader, std::int32_t partition, std::int64_t position,
                                     const std::optional<std::string>& tag);
  void note_scan(const std::string& cause);

  ClientSession& session_;
  const std::string topic_;
  const std::optional<std::string> key_;
  storage::TagFilter tags_;
  bool can_seek_ = false;
  bool has_noted_scan_ = false;
};

}  // namespace braid::broker
