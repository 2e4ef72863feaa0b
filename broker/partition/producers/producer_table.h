#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "protocol/messages/entity.h"
#include "protocol/records/record_batch.h"
#include "storage/clock/age_clock.h"
#include "storage/offsets/aborted_transaction.h"
#include "storage/types.h"

namespace braid::broker {

struct ProducerEntry;

/// What idempotence looks at in a batch.
struct ProducerBatch {
  protocol::ProducerId producer;
  std::int16_t epoch = protocol::kNoProducerEpoch;
  std::int32_t first_sequence = protocol::kNoSequence;
  std::int32_t last_sequence = protocol::kNoSequence;  // 0 follows the largest int32
  std::int32_t last_offset_delta = 0;
  std::int64_t timestamp_max = protocol::kNoTimestamp;
  bool transactional = false;

  /// None for a batch without a producer id.
  static std::optional<ProducerBatch> of(const protocol::RecordBatch& batch);
};

/// A batch that is stored, as a retry of it needs it.
struct RememberedBatch {
  std::int32_t first_sequence = 0;
  std::int32_t last_sequence = 0;
  storage::Offset base;
  std::int32_t last_offset_delta = 0;
  std::int64_t timestamp_max = protocol::kNoTimestamp;
  storage::LogPosition end_position;  // durable beyond it; 0 after a restart, when it is
};

/// The producers of one partition and their transactions: per producer id the epoch, the last five batches (KIP-98) and
/// the open transaction, and for the partition the last stable offset and the aborted transactions. All of it is
/// derived from the log. Owned by the partition, on its lane; time is a parameter.
class ProducerTable {
 public:
  /// As Kafka: a client has at most five requests in flight.
  static constexpr std::size_t kBatchesKept = 5;

  ProducerTable();
  ~ProducerTable();
  ProducerTable(const ProducerTable&) = delete;
  ProducerTable& operator=(const ProducerTable&) = delete;

  // -- admitting batches on the leader

  /// The stored batch that this one repeats; none: it may be appended. old_producer_epoch, out_of_order_sequence,
  /// invalid_transaction_state. In this order: repetition, epoch, sequence. An id that is not known may begin anywhere.
  protocol::Result<std::optional<RememberedBatch>> judge(const ProducerBatch& batch) const;
  /// The batch was refused with a retriable error. If its producer is unknown, later batches must not overtake it.
  void expect_retry(const ProducerBatch& batch, protocol::WallTime now);

  // -- following the log

  /// Applies an appended batch or marker that has a producer id, without validating it. A reversible one can be rolled
  /// back until it is committed.
  void apply(const protocol::RecordBatch& batch, storage::Offset base, storage::LogPosition end_position,
             protocol::WallTime now, bool reversible);
  /// apply() for a batch that was mirrored from another cluster, whose producer ids may also be given out here. Its
  /// producer is known only while it has an open transaction, so a promoted partition has no sequence state.
  void apply_mirrored(const protocol::RecordBatch& batch, storage::Offset base, protocol::WallTime now,
                      bool reversible);
  /// apply() for a data batch. Beyond kProducersPerPartitionMax the producer that was silent longest is forgotten.
  void stored(const ProducerBatch& batch, storage::Offset base, storage::LogPosition end_position,
              protocol::WallTime now);
  /// The high watermark has moved. Transactions whose markers are below it become stable.
  void commit(storage::Offset high_watermark);
  /// Undoes the batches at or above `end`. False: not all were reversible, and the table must be rebuilt from the log.
  bool roll_back(storage::Offset end);
  /// All batches are durable in another store, where the positions of the old one mean nothing.
  void forget_log_positions();

  /// Forgets the producers that have not written for more than `expiration_ms` and have no open transaction.
  void expire(const storage::AgeClock& ages, std::int64_t expiration_ms);
  /// Also forgets the aborted transactions that end below `offset`. Returns whether the table has shrunk.
  bool prune(const storage::AgeClock& ages, std::int64_t expiration_ms, storage::Offset offset);
  void clear();

  // -- reading

  std::size_t size() const;
  bool empty() const { return known_ == nullptr; }
  /// Valid until the next change. Null if the producer is unknown.
  const ProducerEntry* find(protocol::ProducerId id) const;
  bool has_open_transaction(protocol::ProducerId id, std::int16_t epoch) const;
  /// The first offset of the oldest transaction that is open or whose marker is not committed.
  std::optional<storage::Offset> first_unstable_offset() const;
  /// The aborted transactions that overlap [begin, end), by first offset. Complete below the last stable offset.
  std::vector<storage::AbortedTransaction> find_aborted(storage::Offset begin, storage::Offset end) const;

  struct TransactionCounts {
    std::size_t open = 0;
    std::size_t aborted = 0;
    std::optional<protocol::WallTime> oldest_open_written_at = {};
  };
  TransactionCounts transaction_counts() const;

  /// For DescribeProducers. By rising id.
  struct Listed {
    protocol::ProducerId producer;
    std::int16_t epoch = 0;
    std::int32_t last_sequence = 0;
    std::int64_t last_timestamp = 0;
    std::int32_t coordinator_epoch = -1;
    std::optional<storage::Offset> transaction_first = {};
    storage::Offset last_offset = {};  // of its last batch or marker
  };
  std::vector<Listed> list() const;

  // -- snapshots; docs/internals/formats/producer_state.md

  /// The offset of the first batch that can still be rolled back.
  std::optional<storage::Offset> reversible_from() const;
  /// The state without the batches that can still be rolled back, for LogStore::keep_state.
  protocol::Bytes encode() const;
  /// The producers that have written nothing at or above `start`: what a replica lacks that copies the log from there.
  protocol::Bytes encode_below(storage::Offset start) const;
  /// Those of them that deliver the records of schedule topics.
  protocol::Bytes encode_schedulers_below(storage::Offset start) const;
  /// Replaces everything. False: the bytes are none of encode()'s, and the table is empty.
  bool decode(protocol::ByteView bytes);
  /// Adds the producers of another replica's encode_below() that are unknown here. False if the bytes are invalid.
  bool merge(protocol::ByteView bytes);

 private:
  struct Known;

  Known& known();
  void release_if_empty();

  std::unique_ptr<Known> known_;  // null: none, as in most partitions
};

}  // namespace braid::broker
