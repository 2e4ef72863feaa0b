#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/retention/expiry.h"
#include "storage/cleaner/survey/survey.h"

namespace braid::storage {

/// Turns the deletions of retention into a bounded number of log lines. What cannot be logged yet is merged into the
/// topic's next line, so no topic goes unmentioned. It does no I/O and has no clock.
class DeletionLog {
 public:
  struct Line {
    bool is_warning = false;
    std::string text;
  };

  /// The partition's records from `begin` to its log start have been deleted.
  void note(const SurveyedPartition& partition, Offset begin, std::int64_t bytes, const Expiry::Reasons& reasons);
  /// The remote records [begin, end) of a partition have been deleted for one of the limits. -1 stands for no limit.
  void note_remote(const std::string& topic, QueueId queue, std::pair<Offset, Offset> range, std::int64_t retention_ms,
                   std::int64_t retention_bytes);
  /// The lines that the rate limits allow now: warnings first, then the topics that have waited longest.
  std::vector<Line> take_lines(std::int64_t now_ms);

 private:
  struct Pending {
    std::uint64_t sequence = 0;
    std::map<QueueId, std::pair<Offset, Offset>> ranges = {};  // [begin, end) by partition
    std::int64_t bytes = 0;
    std::int64_t retention_ms = -1;  // the limits that caused a deletion
    std::int64_t retention_bytes = -1;
    bool has_local_limits = false;
    bool freed_full_disk = false;
    bool expired_on_arrival = false;
    bool is_remote = false;
  };

  Pending& add_range(const std::string& topic, QueueId queue, std::pair<Offset, Offset> range);
  static std::string describe(const std::string& topic, const Pending& deleted);

  std::map<std::string, Pending> pending_;  // by topic
  std::uint64_t sequence_ = 0;
  std::int64_t interval_begin_ms_ = 0;
  std::map<std::string, bool> logged_;  // the topics of this interval, and whether they got the warning
};

}  // namespace braid::storage
