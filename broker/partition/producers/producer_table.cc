#include "broker/partition/producers/producer_table.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/limits.h"
#include "broker/partition/limits.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/producers/producer_table_state.h"
#include "broker/partition/producers/scheduler_producer.h"
#include "protocol/records/control_batch.h"

namespace braid::broker {
namespace {

using protocol::ProducerId;
using protocol::WallTime;
using storage::LogPosition;
using storage::Offset;

std::int32_t sequence_after(std::int32_t sequence) {
  return sequence == std::numeric_limits<std::int32_t>::max() ? 0 : sequence + 1;
}

/// A version 1 producer's sequence continues across markers, and a replica may have seen only a marker: the batches
/// before it had been deleted when the state was rebuilt.
bool knows_sequence(const ProducerEntry* entry, const ProducerBatch& batch) {
  return entry != nullptr && (entry->batch_count > 0 || entry->epoch != batch.epoch || !batch.transactional);
}

}  // namespace

std::optional<ProducerBatch> ProducerBatch::of(const protocol::RecordBatch& batch) {
  if (!batch.has_producer_id()) return std::nullopt;
  return ProducerBatch{.producer = ProducerId{batch.producer_id()},
                       .epoch = batch.producer_epoch(),
                       .first_sequence = batch.base_sequence(),
                       .last_sequence = batch.last_sequence(),
                       .last_offset_delta = batch.last_offset_delta(),
                       .timestamp_max = batch.max_timestamp(),
                       .transactional = batch.transactional()};
}

void ProducerEntry::remember(const RememberedBatch& batch) {
  if (batch_count == batches.size()) {
    std::ranges::move(batches.begin() + 1, batches.end(), batches.begin());
    --batch_count;
  }
  batches[batch_count++] = batch;
  last_offset = Offset{protocol::add_delta(batch.base.value, batch.last_offset_delta)};
  last_timestamp = batch.timestamp_max;
}

ProducerTable::Known::Slot& ProducerTable::Known::touch(ProducerId id, WallTime now) {
  if (by_age.size() >= kProducersPerPartitionMax && !producers.contains(id.value)) {
    const auto client =
        std::ranges::find_if(by_age, [](const Slot& each) { return !is_scheduler_producer(each.id.value); });
    forget(client != by_age.end() ? client->id : by_age.front().id);
  }
  const auto [place, is_new] = producers.try_emplace(id.value);
  Slot& slot = place->second;
  if (is_new) {
    slot.id = id;
    by_age.push_back(slot);
    retries.erase(id);
  } else if (!slot.entry.transaction_first) {
    by_age.splice(by_age.end(), by_age, by_age.iterator_to(slot));
  }
  slot.entry.written_at_ms = now.milliseconds;
  return slot;
}

void ProducerTable::Known::put(ProducerId id, const ProducerEntry& entry) {
  forget(id);
  Slot& slot = touch(id, {});
  slot.entry = entry;
  if (entry.transaction_first) open_transaction(id, slot, *entry.transaction_first);
}

void ProducerTable::Known::forget(ProducerId id) {
  const auto found = producers.find(id.value);
  if (found == producers.end()) return;
  if (const auto first = found->second.entry.transaction_first) {
    open.erase(*first);
  } else {
    by_age.erase(by_age.iterator_to(found->second));
  }
  producers.erase(found);
}

void ProducerTable::Known::open_transaction(ProducerId id, Slot& slot, Offset first) {
  by_age.erase(by_age.iterator_to(slot));
  slot.entry.transaction_first = first;
  open.emplace(first, id);
}

void ProducerTable::Known::apply_marker(const protocol::RecordBatch& batch, Offset offset, WallTime now) {
  const auto marker = protocol::read_end_txn_batch(batch);
  if (marker.has_error()) return;  // other control batches end no transaction
  const ProducerId id{marker->producer_id};
  Slot& slot = touch(id, now);
  ProducerEntry& entry = slot.entry;
  entry.enter_epoch(marker->producer_epoch);
  entry.coordinator_epoch = marker->coordinator_epoch;
  entry.last_offset = offset;
  entry.last_timestamp = batch.max_timestamp();
  if (const auto first = std::exchange(entry.transaction_first, std::nullopt)) {
    ended.push_back({id, *first, offset, open.begin()->first, marker->type == protocol::ControlType::kAbort});
    open.erase(*first);
    by_age.push_back(slot);
  }
}

ProducerTable::ProducerTable() = default;
ProducerTable::~ProducerTable() = default;

ProducerTable::Known& ProducerTable::known() {
  if (known_ == nullptr) known_ = std::make_unique<Known>();
  return *known_;
}

void ProducerTable::release_if_empty() {
  if (known_->producers.empty() && known_->ended.empty() && known_->aborted.size() == 0 && known_->undo.empty() &&
      known_->retries.empty())
    clear();
}

void ProducerTable::clear() { known_.reset(); }

protocol::Result<std::optional<RememberedBatch>> ProducerTable::judge(const ProducerBatch& batch) const {
  if (known_ == nullptr) return std::optional<RememberedBatch>{};
  const ProducerEntry* const entry = find(batch.producer);
  if (!knows_sequence(entry, batch)) {
    const auto retry = known_->retries.find(batch.producer);
    if (retry != known_->retries.end() && retry->second.epoch == batch.epoch &&
        retry->second.sequence < batch.first_sequence)
      return make_error_code(PartitionErrc::out_of_order_sequence);
    return std::optional<RememberedBatch>{};
  }
  if (batch.epoch == entry->epoch) {
    for (std::size_t i = 0; i < entry->batch_count; ++i) {
      const RememberedBatch& earlier = entry->batches[i];
      if (earlier.first_sequence == batch.first_sequence && earlier.last_sequence == batch.last_sequence)
        return std::optional(earlier);
    }
  }
  if (batch.epoch < entry->epoch) return make_error_code(PartitionErrc::old_producer_epoch);
  const bool begins_epoch = batch.epoch > entry->epoch || entry->batch_count == 0;
  const std::int32_t expected = begins_epoch ? 0 : sequence_after(entry->newest().last_sequence);
  // A scheduler skips the sequences of the records that it cannot deliver.
  const bool skips =
      batch.first_sequence > expected && is_scheduler_producer(batch.producer.value) && (begins_epoch || expected > 0);
  if (batch.first_sequence != expected && !skips) return make_error_code(PartitionErrc::out_of_order_sequence);
  if (entry->transaction_first && !batch.transactional)
    return make_error_code(PartitionErrc::invalid_transaction_state);
  return std::optional<RememberedBatch>{};
}

void ProducerTable::expect_retry(const ProducerBatch& batch, WallTime now) {
  if (knows_sequence(find(batch.producer), batch) || is_scheduler_producer(batch.producer.value)) return;
  auto& retries = known().retries;
  if (retries.size() >= kProducersPerPartitionMax) retries.erase(retries.begin());
  const Known::Retry refused{batch.epoch, batch.first_sequence, now.milliseconds};
  Known::Retry& first = retries.try_emplace(batch.producer, refused).first->second;
  if (refused.epoch > first.epoch || (refused.epoch == first.epoch && refused.sequence <= first.sequence))
    first = refused;
}

void ProducerTable::apply(const protocol::RecordBatch& batch, Offset base, LogPosition end_position, WallTime now,
                          bool reversible) {
  std::vector<Known::Undo>& undo = known().undo;
  if (reversible) {
    if (undo.size() == kReversibleBatchesMax) undo.erase(undo.begin(), undo.begin() + kReversibleBatchesMax / 2);
    const ProducerId id{batch.producer_id()};
    undo.push_back({base, id, std::nullopt});
    if (const ProducerEntry* const before = find(id)) undo.back().before = *before;
  } else {
    undo.clear();
  }
  if (batch.control()) {
    known_->apply_marker(batch, base, now);
  } else {
    stored(*ProducerBatch::of(batch), base, end_position, now);
  }
}

void ProducerTable::apply_mirrored(const protocol::RecordBatch& batch, Offset base, WallTime now, bool reversible) {
  const ProducerId id{batch.producer_id()};
  if (!batch.transactional() || (batch.control() && find(id) == nullptr)) return;
  apply(batch, base, LogPosition{0}, now, reversible);
  if (!find(id)->transaction_first) known_->forget(id);
}

void ProducerTable::stored(const ProducerBatch& batch, Offset base, LogPosition end_position, WallTime now) {
  Known::Slot& slot = known().touch(batch.producer, now);
  slot.entry.enter_epoch(batch.epoch);
  slot.entry.remember(
      {batch.first_sequence, batch.last_sequence, base, batch.last_offset_delta, batch.timestamp_max, end_position});
  if (batch.transactional && !slot.entry.transaction_first) known_->open_transaction(batch.producer, slot, base);
}

void ProducerTable::commit(Offset high_watermark) {
  if (known_ == nullptr) return;
  auto& undo = known_->undo;
  undo.erase(undo.begin(), std::ranges::lower_bound(undo, high_watermark, {}, &Known::Undo::offset));
  if (undo.empty() && undo.capacity() > 2 * kBatchesKept) undo.shrink_to_fit();

  auto& ended = known_->ended;
  auto next = ended.begin();
  for (; next != ended.end() && next->marker < high_watermark; ++next)
    if (next->aborted) known_->aborted.add({next->producer.value, next->first, next->marker});
  ended.erase(ended.begin(), next);
  if (ended.empty() && ended.capacity() > 2 * kBatchesKept) ended.shrink_to_fit();
}

bool ProducerTable::roll_back(Offset end) {
  if (known_ == nullptr) return true;
  auto& ended = known_->ended;
  for (auto& undo = known_->undo; !undo.empty() && undo.back().offset >= end; undo.pop_back()) {
    const Known::Undo& last = undo.back();
    known_->forget(last.producer);
    if (last.before) known_->put(last.producer, *last.before);
    if (!ended.empty() && ended.back().marker == last.offset) ended.pop_back();
  }
  for (const auto& [id, slot] : known_->producers)
    if (slot.entry.last_offset >= end) return false;
  return known_->aborted.last_marker() < end && (ended.empty() || ended.back().marker < end);
}

void ProducerTable::forget_log_positions() {
  if (known_ == nullptr) return;
  const auto forget_in = [](ProducerEntry& entry) {
    for (RememberedBatch& batch : entry.batches) batch.end_position = LogPosition{0};
  };
  for (auto& [id, slot] : known_->producers) forget_in(slot.entry);
  for (Known::Undo& undo : known_->undo)
    if (undo.before) forget_in(*undo.before);
}

void ProducerTable::expire(const storage::AgeClock& ages, std::int64_t expiration_ms) {
  if (known_ == nullptr) return;
  const auto& by_age = known_->by_age;
  for (auto next = by_age.begin(); next != by_age.end();) {
    const Known::Slot& slot = *next++;
    if (is_scheduler_producer(slot.id.value)) continue;
    if (!ages.is_older(slot.entry.written_at_ms, expiration_ms)) break;
    known_->forget(slot.id);
  }
  release_if_empty();
}

bool ProducerTable::prune(const storage::AgeClock& ages, std::int64_t expiration_ms, Offset offset) {
  if (known_ == nullptr) return false;
  const std::size_t count = size() + known_->aborted.size();
  std::erase_if(known_->retries,
                [&](const auto& retry) { return ages.is_older(retry.second.refused_at_ms, expiration_ms); });
  known_->aborted.remove_below(offset);
  expire(ages, expiration_ms);
  if (known_ == nullptr) return true;
  return size() + known_->aborted.size() < count;
}

std::size_t ProducerTable::size() const { return known_ == nullptr ? 0 : known_->producers.size(); }

const ProducerEntry* ProducerTable::find(ProducerId id) const {
  if (known_ == nullptr) return nullptr;
  const auto found = known_->producers.find(id.value);
  return found == known_->producers.end() ? nullptr : &found->second.entry;
}

bool ProducerTable::has_open_transaction(ProducerId id, std::int16_t epoch) const {
  const ProducerEntry* const entry = find(id);
  return entry != nullptr && entry->transaction_first && entry->epoch == epoch;
}

std::optional<Offset> ProducerTable::first_unstable_offset() const {
  if (known_ == nullptr) return std::nullopt;
  if (!known_->ended.empty()) return known_->ended.front().first_unstable;
  if (!known_->open.empty()) return known_->open.begin()->first;
  return std::nullopt;
}

std::vector<storage::AbortedTransaction> ProducerTable::find_aborted(Offset begin, Offset end) const {
  if (known_ == nullptr) return {};
  return known_->aborted.find(begin, end);
}

ProducerTable::TransactionCounts ProducerTable::transaction_counts() const {
  if (known_ == nullptr) return {};
  TransactionCounts counts{.open = known_->open.size(), .aborted = known_->aborted.size()};
  if (counts.open > 0) counts.oldest_open_written_at = WallTime{find(known_->open.begin()->second)->written_at_ms};
  return counts;
}

std::vector<ProducerTable::Listed> ProducerTable::list() const {
  std::vector<Listed> listed;
  if (known_ == nullptr) return listed;
  listed.reserve(size());
  for (const auto& [id, slot] : known_->producers) {
    const ProducerEntry& entry = slot.entry;
    listed.push_back({ProducerId{id}, entry.epoch,
                      entry.batch_count > 0 ? entry.newest().last_sequence : protocol::kNoSequence,
                      entry.last_timestamp, entry.coordinator_epoch, entry.transaction_first, entry.last_offset});
  }
  return listed;
}

std::optional<Offset> ProducerTable::reversible_from() const {
  if (known_ == nullptr || known_->undo.empty()) return std::nullopt;
  return known_->undo.front().offset;
}

}  // namespace braid::broker
