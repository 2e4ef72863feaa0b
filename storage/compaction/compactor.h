#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/records/compression.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_batch.h"
#include "protocol/records/record_iterator.h"
#include "storage/compaction/compaction_constraints.h"
#include "storage/compaction/key_map.h"
#include "storage/types.h"

namespace braid::storage {

/// One pass of log compaction over one partition, by Kafka's rules. It does no I/O: the caller passes the dirty batches
/// to scan(), and then all batches from the log start to filter(), each in offset order.
///
/// Aborted records are removed and supersede nothing. A transaction marker ages like a tombstone, from the pass that
/// removes the last batch of its transaction.
class Compactor {
 public:
  struct Options {
    Offset dirty_begin = {};  // keys below it are already unique
    std::size_t key_bytes_max = 0;
    std::int64_t now_ms = 0;
    std::int64_t delete_horizon_ms = 0;  // when tombstones that this pass is the first to see may be removed
    CompactionConstraints constraints = {};
    std::size_t content_bytes_max = std::size_t{32} << 20;  // a batch that decompresses to more is kept whole
  };
  explicit Compactor(Options options);

  /// Records the batch's keys. Must not be called once the key map is full, which can happen in the middle of a batch.
  protocol::Result<void> scan(const protocol::RecordBatch& batch);
  bool is_full() const { return is_full_; }
  /// In place of scan(), for the batches up to `end` that cannot be read.
  void skip_scanning(Offset end) { scanned_end_ = end; }
  /// Whether the offsets [begin, end) may include records of an aborted transaction.
  bool may_have_aborted(Offset begin, Offset end) const;
  /// After the pass, keys below this offset are unique.
  Offset scanned_end() const { return scanned_end_; }

  /// Replaces Options::now_ms and Options::delete_horizon_ms, so that a slow pass does not shorten a tombstone's life.
  /// `horizon_due_ms` says when a stored horizon is reached, which differs from it after a jump of the clock.
  void set_time(std::int64_t now_ms, std::int64_t delete_horizon_ms,
                std::function<std::int64_t(std::int64_t)> horizon_due_ms) {
    horizon_due_ms_ = std::move(horizon_due_ms);
    options_.now_ms = now_ms;
    options_.delete_horizon_ms = delete_horizon_ms;
  }
  /// Returns what remains of the batch, valid until the next call, or nothing if it is removed. The last batch of the
  /// pass and of each producer remain even without records, so that offsets and sequences can be continued.
  protocol::Result<protocol::ByteView> filter(const protocol::RecordBatch& batch, bool is_last);
  /// In place of filter(), for batches that cannot be read. The tombstones and markers after them stay.
  void skip_filtering() { has_skipped_ = true; }
  bool has_skipped() const { return has_skipped_; }
  /// The first tombstone that an earlier pass had to keep for batches that are now readable. Its key may still have
  /// older values, so it starts to age only in a pass whose dirty range includes it.
  std::optional<Offset> held_tombstone() const { return held_tombstone_; }
  /// The earliest time at which a remaining tombstone or marker may be removed.
  std::optional<std::int64_t> next_horizon_ms() const { return next_horizon_ms_; }
  std::int64_t oversized_batches() const { return oversized_batches_; }

 private:
  struct Survivors {
    std::int32_t count = 0;
    std::int64_t timestamp_max = protocol::kNoTimestamp;
    bool has_tombstone = false;
  };

  protocol::Result<protocol::ByteView> filter_records(const protocol::RecordBatch& batch, bool is_last);
  protocol::Result<protocol::ByteView> filter_marker(const protocol::RecordBatch& batch, bool is_last);
  bool is_aborted(const protocol::RecordBatch& batch) const;
  bool follows_unread_batch() const { return has_skipped_ || oversized_batches_ > 0; }
  bool has_horizon(const protocol::RecordBatch& batch) const;
  bool has_expired(const protocol::RecordBatch& batch) const;
  void schedule_removal(const protocol::RecordBatch& batch);
  /// Nothing for an oversized batch.
  protocol::Result<std::optional<protocol::ByteView>> content_of(const protocol::RecordBatch& batch);
  bool survives(const protocol::RecordBatch& batch, const protocol::Record& record) const;
  bool ends_a_producer(const protocol::RecordBatch& batch) const;
  protocol::Result<Survivors> count_survivors(const protocol::RecordBatch& batch, protocol::ByteView content) const;
  protocol::Result<void> compress_survivors(const protocol::RecordBatch& batch, protocol::ByteView content,
                                            std::int64_t base_timestamp);
  protocol::Result<protocol::ByteView> rewrite(const protocol::RecordBatch& batch, protocol::ByteView content,
                                               const Survivors& survivors, bool sets_horizon);

  Options options_;
  std::set<std::int64_t> producers_with_batches_;  // whose current transaction still has a batch
  KeyMap keys_;
  Offset scanned_end_;
  bool is_full_ = false;
  bool has_skipped_ = false;
  std::optional<Offset> held_tombstone_;
  std::optional<std::int64_t> next_horizon_ms_;
  std::function<std::int64_t(std::int64_t)> horizon_due_ms_ = std::identity();
  std::int64_t oversized_batches_ = 0;
  protocol::Decompressor decompressor_;
  protocol::Compressor compressor_;
  protocol::Bytes decompressed_;
  protocol::Bytes records_;
  protocol::Bytes rewritten_;
};

}  // namespace braid::storage
