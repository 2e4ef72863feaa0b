#include "storage/compaction/compactor.h"

#include <algorithm>
#include <utility>

#include "protocol/records/record_cursor.h"
#include "protocol/wire/varint.h"
#include "protocol/wire/writer.h"

namespace braid::storage {

using protocol::ByteView;
using protocol::Record;
using protocol::RecordBatch;
using protocol::RecordIterator;
using protocol::Result;

namespace {

/// How soon a tombstone or marker that waits for a replica is considered again. Each attempt rewrites the partition.
constexpr std::int64_t kReplicaRetryMs = 300'000;
/// One that waits only for the cluster's metadata is retried after a delay that doubles from this up to the above.
constexpr std::int64_t kPendingRetryMsMin = 100;

std::pair<std::int64_t, std::int64_t> by_producer(const AbortedTransaction& aborted) {
  return {aborted.producer_id, aborted.marker.value};
}

/// Removes the first record from `content` and returns it without its length. The record must be well-formed.
ByteView take_record(ByteView& content) {
  protocol::RecordCursor in(content);
  const auto length = static_cast<std::size_t>(in.varint());
  const ByteView record = content.subspan(in.position(), length);
  content = content.subspan(in.position() + length);
  return record;
}

/// Appends the record with its timestamp delta adjusted to a new base timestamp. All other bytes are copied.
void append_rebased(ByteView record, std::int64_t old_base, std::int64_t new_base, protocol::Bytes& out) {
  protocol::RecordCursor in(record);
  const std::uint8_t attributes = in.u8();
  const auto timestamp = static_cast<std::uint64_t>(protocol::add_delta(old_base, in.varlong()));
  const auto delta = static_cast<std::int64_t>(timestamp - static_cast<std::uint64_t>(new_base));
  const ByteView rest = record.subspan(in.position());
  const std::size_t length = 1 + protocol::varlong_size(delta) + rest.size();
  const std::size_t begin = out.size();
  out.resize(begin + protocol::varint_size(static_cast<std::int32_t>(length)) + length);
  protocol::Writer writer(protocol::MutableBytes(out).subspan(begin));
  writer.varint(static_cast<std::int32_t>(length));
  writer.u8(attributes);
  writer.varlong(delta);
  writer.bytes(rest);
}

}  // namespace

Compactor::Compactor(Options options)
    : options_(std::move(options)), keys_(options_.key_bytes_max), scanned_end_(options_.dirty_begin) {
  std::ranges::sort(options_.constraints.aborted, {}, by_producer);
}

Result<void> Compactor::scan(const RecordBatch& batch) {
  TRY(const std::optional<ByteView> content, content_of(batch));
  if (content && !batch.control() && !is_aborted(batch)) {
    RecordIterator records(batch, *content);
    while (true) {
      TRY(const std::optional<Record> record, records.next());
      if (!record) break;
      const Offset offset{record->offset};
      if (!record->key || offset < options_.dirty_begin || keys_.put(*record->key, offset)) continue;
      scanned_end_ = offset;
      is_full_ = true;
      return protocol::ok();
    }
  }
  scanned_end_ = Offset{batch.next_offset()};
  return protocol::ok();
}

Result<ByteView> Compactor::filter(const RecordBatch& batch, bool is_last) {
  if (batch.base_offset() >= scanned_end_.value) return batch.bytes();
  if (batch.control()) return filter_marker(batch, is_last);
  TRY(const ByteView remains, filter_records(batch, is_last));
  if (batch.transactional() && !remains.empty()) producers_with_batches_.insert(batch.producer_id());
  return remains;
}

Result<ByteView> Compactor::filter_marker(const RecordBatch& batch, bool is_last) {
  if (producers_with_batches_.erase(batch.producer_id()) > 0 || has_skipped_ || is_last || ends_a_producer(batch))
    return batch.bytes();
  if (has_expired(batch)) return ByteView{};
  schedule_removal(batch);
  if (has_horizon(batch)) return batch.bytes();
  return rewrite(batch, batch.body(), {batch.record_count(), batch.max_timestamp()}, true);
}

Result<ByteView> Compactor::filter_records(const RecordBatch& batch, bool is_last) {
  if (is_aborted(batch)) {
    if (is_last || ends_a_producer(batch)) return rewrite(batch, {}, {}, false);
    return ByteView{};
  }
  TRY(const std::optional<ByteView> content, content_of(batch));
  if (!content) {
    ++oversized_batches_;
    return batch.bytes();
  }
  TRY(const Survivors survivors, count_survivors(batch, *content));
  if (survivors.count == 0 && !is_last && !ends_a_producer(batch)) return ByteView{};

  // A tombstone starts to age once every older record of its key is gone.
  const bool may_age = survivors.has_tombstone && batch.next_offset() <= scanned_end_.value && !follows_unread_batch();
  const bool was_held = batch.next_offset() <= options_.dirty_begin.value && !batch.has_delete_horizon();
  if (may_age && was_held && !held_tombstone_) held_tombstone_ = Offset{batch.base_offset()};
  const bool ages = may_age && !was_held;
  if (ages) schedule_removal(batch);
  const bool sets_horizon = ages && !has_horizon(batch);
  if (survivors.count == batch.record_count() && !sets_horizon) return batch.bytes();
  return rewrite(batch, *content, survivors, sets_horizon);
}

bool Compactor::may_have_aborted(Offset begin, Offset end) const {
  return begin < end &&
         std::ranges::any_of(
             options_.constraints.aborted,
             [&](const AbortedTransaction& aborted) { return aborted.first < end && aborted.marker > begin; });
}

bool Compactor::is_aborted(const RecordBatch& batch) const {
  if (!batch.transactional()) return false;
  const auto& aborted = options_.constraints.aborted;
  const auto next =
      std::ranges::lower_bound(aborted, std::pair(batch.producer_id(), batch.base_offset()), {}, by_producer);
  return next != aborted.end() && next->producer_id == batch.producer_id() && next->first.value <= batch.base_offset();
}

// A horizon in a dirty batch was not set by this broker.
bool Compactor::has_horizon(const RecordBatch& batch) const {
  return batch.has_delete_horizon() && batch.next_offset() <= options_.dirty_begin.value;
}

bool Compactor::has_expired(const RecordBatch& batch) const {
  return has_horizon(batch) && horizon_due_ms_(batch.base_timestamp()) <= options_.now_ms &&
         batch.next_offset() <= options_.constraints.replicated_end.value;
}

void Compactor::schedule_removal(const RecordBatch& batch) {
  std::int64_t due_ms = options_.delete_horizon_ms;
  const bool is_overdue = has_horizon(batch) && horizon_due_ms_(batch.base_timestamp()) <= options_.now_ms;
  if (has_horizon(batch)) due_ms = is_overdue ? options_.now_ms + kReplicaRetryMs : batch.base_timestamp();
  if (is_overdue && batch.next_offset() <= options_.constraints.pending_end.value) {
    const std::int64_t waited_ms =
        options_.now_ms - std::max(batch.base_timestamp(), options_.now_ms - kReplicaRetryMs);
    due_ms = options_.now_ms + std::max(waited_ms, kPendingRetryMsMin);
  }
  next_horizon_ms_ = std::min(next_horizon_ms_.value_or(due_ms), due_ms);
}

Result<std::optional<ByteView>> Compactor::content_of(const RecordBatch& batch) {
  const std::size_t bytes_max = std::max(options_.content_bytes_max, batch.body().size());
  const auto content = protocol::record_body(batch, bytes_max, decompressor_, decompressed_);
  if (content.has_value()) return std::optional(*content);
  if (content.error() == make_error_code(protocol::Errc::too_large)) return std::optional<ByteView>{};
  return content.error();
}

bool Compactor::survives(const RecordBatch& batch, const Record& record) const {
  if (record.offset >= scanned_end_.value || batch.control()) return true;
  if (!record.key || keys_.supersedes(*record.key, Offset{record.offset})) return false;
  // An oversized or unreadable batch may still hold a value that this tombstone deletes.
  return record.value || follows_unread_batch() || !has_expired(batch);
}

bool Compactor::ends_a_producer(const RecordBatch& batch) const {
  const auto active = options_.constraints.producers.find(batch.producer_id());
  if (active == options_.constraints.producers.end() || active->second.epoch != batch.producer_epoch()) return false;
  return batch.control() ? active->second.last_offset.value == batch.base_offset()
                         : active->second.last_sequence == batch.last_sequence();
}

Result<Compactor::Survivors> Compactor::count_survivors(const RecordBatch& batch, ByteView content) const {
  Survivors survivors;
  RecordIterator records(batch, content);
  while (true) {
    TRY(const std::optional<Record> record, records.next());
    if (!record) return survivors;
    if (!survives(batch, *record)) continue;
    ++survivors.count;
    survivors.timestamp_max = std::max(survivors.timestamp_max, record->timestamp);
    survivors.has_tombstone = survivors.has_tombstone || !record->value;
  }
}

Result<void> Compactor::compress_survivors(const RecordBatch& batch, ByteView content, std::int64_t base_timestamp) {
  records_.clear();
  RecordIterator records(batch, content);
  while (true) {
    TRY(const std::optional<Record> record, records.next());
    if (!record) break;
    const ByteView bytes = take_record(content);
    if (survives(batch, *record)) append_rebased(bytes, batch.base_timestamp(), base_timestamp, records_);
  }
  const int level = protocol::level_range(batch.codec()).ordinary;
  compressor_.start(batch.codec(), level, rewritten_, INT32_MAX, records_.size());
  TRY_DO(compressor_.write(records_));
  return compressor_.finish();
}

// The offset range, the producer and its sequences stay as they are.
Result<ByteView> Compactor::rewrite(const RecordBatch& batch, ByteView content, const Survivors& survivors,
                                    bool sets_horizon) {
  namespace field = protocol::batch_layout;
  const auto at = [this](std::size_t place) {
    return protocol::Writer(protocol::MutableBytes(rewritten_).subspan(place));
  };
  const ByteView header = batch.bytes().first(protocol::kBatchHeaderBytes);
  rewritten_.assign(header.begin(), header.end());
  int attributes = batch.attributes() | (sets_horizon ? protocol::kDeleteHorizonBit : 0);
  if (survivors.count == 0) {
    attributes &= ~(protocol::kCodecMask | protocol::kDeleteHorizonBit);
    at(field::kBaseTimestamp).i64(protocol::kNoTimestamp);
  } else {
    const std::int64_t base_timestamp = sets_horizon ? options_.delete_horizon_ms : batch.base_timestamp();
    TRY_DO(compress_survivors(batch, content, base_timestamp));
    at(field::kBaseTimestamp).i64(base_timestamp);
    at(field::kMaxTimestamp).i64(survivors.timestamp_max);
  }
  at(field::kBatchLength).i32(static_cast<std::int32_t>(rewritten_.size() - protocol::kBatchPrefixBytes));
  at(field::kAttributes).i16(static_cast<std::int16_t>(attributes));
  at(field::kRecordCount).i32(survivors.count);
  protocol::renew_crc(rewritten_);
  return ByteView(rewritten_);
}

}  // namespace braid::storage
