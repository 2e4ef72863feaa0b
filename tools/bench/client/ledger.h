#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "protocol/records/record_batch.h"
#include "tools/bench/client/latencies.h"
#include "tools/bench/client/topic.h"

namespace braid::bench {

/// Identifies the content of a batch. It ignores the header fields that a broker may rewrite.
struct Fingerprint {
  std::uint32_t records = 0;
  std::uint32_t size_bytes = 0;
  std::uint32_t body_crc = 0;
};
Fingerprint fingerprint_of(const protocol::RecordBatch& batch);

/// Summarises the batches that were written to a topic, or read from it, as sums per partition. Two ledgers agree
/// if the same content is at the same offsets, in whatever order it was added.
class Ledger {
 public:
  /// Stands for the offset of a batch that was sent with acks=0. Such a ledger is compared by content alone.
  static constexpr std::int64_t kUnknownOffset = -1;

  /// Covers the records from these offsets on.
  explicit Ledger(Offsets begin) : begin_(std::move(begin)), sums_(begin_.size()) {}

  void add(std::int32_t partition, std::int64_t base_offset, const Fingerprint& batch);
  /// Fails unless `read` has the same records in this partition.
  Outcome<> verify(const Ledger& read, std::int32_t partition) const;

  /// Notes a batch that was sent but not acknowledged. The log may or may not have it.
  void add_unacknowledged() { ++unacknowledged_; }
  std::uint64_t unacknowledged() const { return unacknowledged_; }
  /// Whether a batch that was added with its offset holds this offset.
  bool covers(std::int32_t partition, std::int64_t offset) const;

  const Offsets& begin_offsets() const { return begin_; }
  std::int64_t end_offset(std::int32_t partition) const;
  std::uint64_t records(std::int32_t partition) const { return sums_[static_cast<std::size_t>(partition)].records; }
  std::uint64_t records() const { return records_; }
  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Sums {
    std::uint64_t records = 0;
    std::uint64_t content = 0;
    std::uint64_t placement = 0;
    std::int64_t end = 0;                            // of the last batch
    std::map<std::int64_t, std::int64_t> gaps = {};  // begin by end, of the ranges below `end` that no batch holds
  };

  static void cover(Sums& sums, std::int64_t begin, std::int64_t end);

  Offsets begin_;
  std::vector<Sums> sums_;
  std::uint64_t records_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t unacknowledged_ = 0;
  bool offsets_known_ = true;
};

/// Measures the time from when a batch was due to be sent until a consumer received it.
class EndToEnd {
 public:
  /// The producer reports the due time and the consumer the arrival time, in either order: a batch can be fetched
  /// before its acknowledgement reveals its offset.
  Outcome<> report(std::int32_t partition, std::int64_t base_offset, double time);
  const Latencies& latencies() const { return latencies_; }

 private:
  std::map<std::pair<std::int32_t, std::int64_t>, double> unmatched_;
  Latencies latencies_;
};

}  // namespace braid::bench
