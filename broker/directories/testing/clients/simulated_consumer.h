#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/directories/testing/clients/history.h"
#include "broker/directories/testing/machine/simulated_broker.h"

namespace braid::broker {

struct PartitionOffsets {
  std::int64_t start = 0;
  std::int64_t stable = 0;
  std::int64_t end = 0;
};

/// Fetches, and reports every response that holds anything but its partition's batches. For deterministic threads only.
class SimulatedConsumer {
 public:
  /// The broker must outlive this object.
  explicit SimulatedConsumer(SimulatedBroker& broker) : broker_(broker) {}

  /// Nothing if the partition is not available.
  std::optional<PartitionOffsets> offsets(const NamedPartition& partition);
  /// Reads the partition's stable batches, and then the others. Nothing if a fetch fails.
  std::optional<ServedPartition> read_all(const NamedPartition& partition);
  /// The same with retries, because the log start may move meanwhile. A lasting failure is a violation.
  std::optional<ServedPartition> read_available(const NamedPartition& partition);
  /// Reads a topic without transactions, with many partitions in each request. Nothing if one of them is not available.
  std::optional<std::vector<ServedPartition>> read_topic(const std::string& topic, std::int32_t partition_count);

  /// Fetches from the log start, and leaves the response unread, as a consumer whose socket is full does.
  void stall(const NamedPartition& partition);
  /// Checks what each stalled consumer would receive if it resumed now.
  void check_stalled() const;
  /// They resume. This must precede the end of the broker.
  void release_stalled();

 private:
  struct Stalled {
    NamedPartition partition;
    Reply reply;
  };

  std::optional<Reply> fetch(const NamedPartition& partition, std::int64_t offset, bool read_committed);
  /// By index. Empty if a partition is not available.
  std::map<std::int32_t, std::int64_t> log_starts(const std::string& topic, std::int32_t partition_count);

  SimulatedBroker& broker_;
  std::list<Stalled> stalled_;  // oldest first
};

}  // namespace braid::broker
