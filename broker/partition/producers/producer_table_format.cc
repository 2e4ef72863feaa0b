// The snapshot of a ProducerTable: docs/internals/formats/producer_state.md.
#include <algorithm>
#include <map>
#include <span>
#include <vector>

#include "broker/partition/producers/producer_table_state.h"
#include "broker/partition/producers/scheduler_producer.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

using protocol::ProducerId;
using storage::Offset;

constexpr std::int8_t kIdempotentFormat = 1;
constexpr std::int8_t kTransactionalFormat = 2;
constexpr std::size_t kFormatBytes = 1 + 4;
constexpr std::size_t kProducerBytes = 8 + 2 + 8 + 1;
constexpr std::size_t kBatchBytes = 4 + 4 + 8 + 4 + 8;
constexpr std::size_t kProducerTransactionBytes = 4 + 8 + 8 + 8;
constexpr std::size_t kEndedTransactionBytes = 8 + 8 + 8 + 8 + 1;

struct SavedProducer {
  ProducerId id;
  const ProducerEntry* entry = nullptr;

  bool is_transactional() const {
    return entry->transaction_first || entry->coordinator_epoch != -1 || entry->ends_with_marker();
  }
};

void write_producer(const SavedProducer& producer, bool transactional, protocol::Writer& out) {
  const ProducerEntry& entry = *producer.entry;
  out.i64(producer.id.value);
  out.i16(entry.epoch);
  out.i64(entry.written_at_ms);
  out.u8(entry.batch_count);
  for (const RememberedBatch& batch : std::span(entry.batches).first(entry.batch_count)) {
    out.i32(batch.first_sequence);
    out.i32(batch.last_sequence);
    out.i64(batch.base.value);
    out.i32(batch.last_offset_delta);
    out.i64(batch.timestamp_max);
  }
  if (!transactional) return;
  out.i32(entry.coordinator_epoch);
  out.i64(entry.last_offset.value);
  out.i64(entry.last_timestamp);
  out.i64(entry.transaction_first.value_or(Offset{-1}).value);
}

ProducerEntry read_producer_entry(protocol::Reader& in, bool transactional) {
  ProducerEntry entry;
  entry.epoch = in.i16();
  entry.written_at_ms = in.i64();
  const std::uint8_t batch_count = in.u8();
  if (batch_count > ProducerTable::kBatchesKept) in.fail();
  for (std::size_t i = 0; i < batch_count && in.ok(); ++i)
    entry.remember({in.i32(), in.i32(), Offset{in.i64()}, in.i32(), in.i64(), storage::LogPosition{0}});
  if (!transactional) return entry;
  entry.coordinator_epoch = in.i32();
  entry.last_offset = Offset{in.i64()};
  entry.last_timestamp = in.i64();
  if (const Offset first{in.i64()}; first.value >= 0) entry.transaction_first = first;
  return entry;
}

protocol::Bytes encode_snapshot(std::span<const SavedProducer> producers, std::span<const EndedTransaction> ended,
                                const AbortedIndex& aborted) {
  const bool transactional =
      !ended.empty() || aborted.size() > 0 || std::ranges::any_of(producers, &SavedProducer::is_transactional);
  if (producers.empty() && !transactional) return {};
  std::size_t bytes = kFormatBytes;
  for (const SavedProducer& producer : producers) bytes += kProducerBytes + producer.entry->batch_count * kBatchBytes;
  if (transactional)
    bytes += producers.size() * kProducerTransactionBytes + aborted.encoded_bytes() + 4 +
             ended.size() * kEndedTransactionBytes;
  protocol::Bytes encoded(bytes);
  protocol::Writer out(encoded);
  out.i8(transactional ? kTransactionalFormat : kIdempotentFormat);
  out.u32(static_cast<std::uint32_t>(producers.size()));
  for (const SavedProducer& producer : producers) write_producer(producer, transactional, out);
  if (!transactional) return encoded;
  aborted.encode(out);
  out.u32(static_cast<std::uint32_t>(ended.size()));
  for (const EndedTransaction& transaction : ended) {
    out.i64(transaction.producer.value);
    out.i64(transaction.first.value);
    out.i64(transaction.marker.value);
    out.i64(transaction.first_unstable.value);
    out.boolean(transaction.aborted);
  }
  return encoded;
}

std::vector<EndedTransaction> read_ended(protocol::Reader& in, Offset previous_marker) {
  std::vector<EndedTransaction> ended;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const EndedTransaction next{ProducerId{in.i64()}, Offset{in.i64()}, Offset{in.i64()}, Offset{in.i64()},
                                in.boolean()};
    if (next.marker <= previous_marker || next.first.value < 0 || next.first >= next.marker) in.fail();
    previous_marker = next.marker;
    ended.push_back(next);
  }
  return ended;
}

}  // namespace

protocol::Bytes ProducerTable::encode() const {
  if (known_ == nullptr) return {};
  std::map<ProducerId, const Known::Undo*> first_undo;
  for (const Known::Undo& undo : known_->undo) first_undo.emplace(undo.producer, &undo);
  std::vector<SavedProducer> producers;
  producers.reserve(size());
  for (const Known::Slot& slot : known_->by_age)
    if (!first_undo.contains(slot.id)) producers.push_back({slot.id, &slot.entry});
  for (const auto& [first, id] : known_->open)
    if (!first_undo.contains(id)) producers.push_back({id, find(id)});
  for (const auto& [id, undo] : first_undo)
    if (undo->before) producers.push_back({id, &*undo->before});
  const auto& ended = known_->ended;
  const auto reversible =
      std::ranges::lower_bound(ended, reversible_from().value_or(Offset{INT64_MAX}), {}, &EndedTransaction::marker);
  return encode_snapshot(producers, {ended.begin(), reversible}, known_->aborted);
}

protocol::Bytes ProducerTable::encode_below(Offset start) const {
  if (known_ == nullptr) return {};
  std::vector<SavedProducer> producers;
  const auto add = [&](ProducerId id) {
    if (const ProducerEntry* const entry = find(id); entry->last_offset < start) producers.push_back({id, entry});
  };
  for (const Known::Slot& slot : known_->by_age) add(slot.id);
  for (const auto& [first, id] : known_->open) add(id);
  return encode_snapshot(producers, {}, {});
}

protocol::Bytes ProducerTable::encode_schedulers_below(Offset start) const {
  if (known_ == nullptr) return {};
  std::vector<SavedProducer> producers;
  for (const Known::Slot& slot : known_->by_age)
    if (is_scheduler_producer(slot.id.value) && slot.entry.last_offset < start)
      producers.push_back({slot.id, &slot.entry});
  return encode_snapshot(producers, {}, {});
}

bool ProducerTable::decode(protocol::ByteView bytes) {
  clear();
  if (bytes.empty()) return true;
  protocol::Reader in(bytes);
  const std::int8_t format = in.i8();
  if (format != kIdempotentFormat && format != kTransactionalFormat) return false;
  Known& state = known();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const ProducerId id{in.i64()};
    const ProducerEntry entry = read_producer_entry(in, format == kTransactionalFormat);
    if (entry.transaction_first && state.open.contains(*entry.transaction_first)) in.fail();
    if (in.ok()) state.put(id, entry);
  }
  if (format == kTransactionalFormat) {
    state.aborted = AbortedIndex::decode(in);
    state.ended = read_ended(in, state.aborted.last_marker());
  }
  if (in.ok() && in.remaining() == 0) return true;
  clear();
  return false;
}

bool ProducerTable::merge(protocol::ByteView bytes) {
  ProducerTable other;
  if (!other.decode(bytes)) return false;
  for (const Listed& listed : other.list())
    if (find(listed.producer) == nullptr) known().put(listed.producer, *other.find(listed.producer));
  return true;
}

}  // namespace braid::broker
