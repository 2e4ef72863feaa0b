#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "tools/bench/client/fetcher.h"
#include "tools/bench/client/ledger.h"
#include "tools/bench/client/load.h"
#include "tools/bench/client/producers.h"

namespace braid::bench {

struct ConsumeShape {
  std::size_t connections = 1;  // per leader; they divide its partitions among them
  std::optional<std::int32_t> only_partition = {};
  bool verify = true;           // false: offsets are checked, contents are not
  bool committed_only = false;  // read_committed; an aborted transaction is an error
};

/// Connections that read the records of a ledger once, with fetch sessions and the default sizes of Kafka's clients.
/// The ledger may still be growing.
class Consumers {
 public:
  /// The topic, the ledger and `end_to_end` (which may be null) must outlive this object.
  Consumers(const Topic& topic, const ConsumeShape& shape, const Ledger& written, EndToEnd* end_to_end = nullptr);
  ~Consumers();
  Consumers(const Consumers&) = delete;
  Consumers& operator=(const Consumers&) = delete;

  /// `expected_bytes` sizes the receive buffers. The measured time begins with the first request. Calling it again
  /// continues from the same offsets with the topic's current leaders.
  Outcome<> connect(Load& load, std::uint64_t expected_bytes, const Deadline& deadline);
  std::size_t connection_count() const { return consumers_.size(); }
  bool caught_up() const;
  /// Fails unless what was read equals what was written. If the ledger has unacknowledged batches, it must not have
  /// grown during the read.
  Outcome<> verify() const;
  const Transfer& transfer() const { return transfer_; }
  /// Begins a new measurement now.
  void reset_transfer();

 private:
  class Consumer;

  bool reads(std::int32_t partition) const {
    return topic_.has_partition(partition) && shape_.only_partition.value_or(partition) == partition;
  }
  Outcome<> take_batch(std::int32_t partition, const protocol::RecordBatch& batch, double now);

  const Topic& topic_;
  const ConsumeShape shape_;
  const Ledger& written_;
  EndToEnd* const end_to_end_;
  Ledger read_;
  std::vector<FetchCursor> cursors_;  // by partition
  std::uint64_t records_seen_ = 0;    // including those of unacknowledged batches
  std::uint64_t unacknowledged_seen_ = 0;
  std::vector<std::unique_ptr<Consumer>> consumers_;
  double begin_ = kNever;
  bool was_reset_ = false;
  Transfer transfer_;
};

}  // namespace braid::bench
