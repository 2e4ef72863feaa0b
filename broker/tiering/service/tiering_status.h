#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace braid::broker {

struct RemoteWriteCounts {
  std::uint64_t copy_bytes = 0;
  std::uint64_t copy_requests = 0;  // one for each attempt to store an object with records
  std::uint64_t copy_errors = 0;
  std::uint64_t delete_requests = 0;
  std::uint64_t delete_errors = 0;
};

/// The write side of tiered storage on one broker.
struct TieringStatus {
  /// The partitions of a topic that this broker leads.
  struct Topic {
    RemoteWriteCounts counts = {};
    std::int64_t remote_bytes = 0;
    std::int64_t remote_objects = 0;
    std::int64_t lag_bytes = 0;  // local records that are not committed to the bucket
    std::int64_t lag_objects = 0;
    std::int64_t lag_ms = 0;      // the longest wait
    std::int64_t overdue_ms = 0;  // the part of a wait that the topic's keys do not explain
    std::int64_t undeleted_bytes = 0;
    std::int64_t undeleted_objects = 0;
    std::int64_t blocked_partitions = 0;  // by a gap, a damaged manifest or an unreadable log
  };
  struct Problem {
    std::string activity;  // "probe", "identity", "upload" or "delete"
    std::string cause;     // a label, such as "credentials"
    std::string message;
  };

  bool is_used = false;  // there is an object store or a tiered topic
  std::map<std::string, Topic> topics = {};
  RemoteWriteCounts counts = {};
  std::vector<Problem> problems = {};
  std::size_t foreign_writers = 0;
  std::size_t ended_generations = 0;
};

}  // namespace braid::broker
