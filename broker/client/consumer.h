#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/cluster.h"
#include "broker/client/fetched_records.h"
#include "broker/client/offsets.h"

namespace braid::client {

struct ConsumerOptions {
  std::string topic = {};
  bool read_committed = true;
  PartitionOffsets positions = {};            // the partitions to read, and where to begin
  std::optional<PartitionOffsets> ends = {};  // where to stop; none: never
  bool reads_new_partitions = false;
  std::int64_t timestamp_max = INT64_MAX;  // a partition ends before its first later record; this needs `ends`
  /// If set, only the records that it accepts reach the handler.
  std::function<bool(const protocol::Record&)> filter = {};
  /// If set, it is called before each fetch, and returns a position before which the filter would accept nothing.
  std::function<std::int64_t(std::int32_t leader, std::int32_t partition, std::int64_t position)> seek = {};
};

/// Reads partitions of one topic or view from their leaders, without joining a group.
class Consumer {
 public:
  struct Handlers {
    /// Returns whether to go on. The record is valid during the call.
    std::function<bool(std::int32_t partition, const protocol::Record&)> record;
    /// The offsets from `begin` up to `end` were deleted before they were read.
    std::function<void(std::int32_t partition, std::int64_t begin, std::int64_t end)> skipped;
  };

  /// The cluster must outlive this object.
  Consumer(Cluster& cluster, ConsumerOptions options, Handlers handlers)
      : cluster_(cluster), options_(std::move(options)), handlers_(std::move(handlers)) {}

  /// Fetches once from each leader. If nothing can be read because of an error, it retries until the deadline.
  /// After a round without records, the next one waits up to `wait_ms_max` for some.
  Outcome<> poll(const Deadline& deadline, std::int32_t wait_ms_max = kFetchWaitMs);
  /// Whether all ends are reached or the record handler has asked to stop.
  bool finished() const { return stopped_ || (options_.ends && unfinished_partitions().empty()); }
  /// The next offset of each partition.
  const PartitionOffsets& positions() const { return options_.positions; }
  /// During a call of the record handler: whether the broker has set that record's timestamp.
  bool is_append_time() const { return records_.is_append_time(); }

 private:
  std::int64_t end_of(std::int32_t partition) const;
  std::vector<std::int32_t> unfinished_partitions() const;
  Outcome<> refresh_topic(const Deadline& deadline);
  void seek();
  Outcome<> fetch_round(std::int32_t wait_ms_max, const Deadline& deadline);
  Outcome<> fetch_from(std::int32_t leader_id, const std::vector<std::int32_t>& partitions, std::int32_t wait_ms,
                       const Deadline& deadline);
  Outcome<> take_partition(const FetchedPartition& fetched);
  Outcome<> skip_to_log_start(Connection& leader, std::int32_t partition, const Deadline& deadline);

  Cluster& cluster_;
  ConsumerOptions options_;
  const Handlers handlers_;
  TopicMetadata topic_;
  double refresh_at_ = 0;
  bool idle_ = false;  // the last round advanced no position
  bool stopped_ = false;
  std::size_t rounds_ = 0;
  FetchedRecords records_;
  protocol::Arena arena_;
};

}  // namespace braid::client
