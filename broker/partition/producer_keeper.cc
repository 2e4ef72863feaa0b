#include "broker/partition/producer_keeper.h"

#include <algorithm>
#include <optional>
#include <string>

#include "broker/logging/log.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;
using protocol::WallTime;
using storage::LogPosition;
using storage::Offset;

constexpr std::size_t kKeepIntervalBytes = std::size_t{32} << 20;  // a start reads about so much again: 0.1 s
constexpr std::size_t kKeptBytesPerTurn = std::size_t{256} << 10;  // below a millisecond of the lane
constexpr std::size_t kReplayReadBytes = std::size_t{1} << 20;

/// Takes note of the batches of one read; the offset behind them.
Offset replay(const storage::ReadBatches& read, ProducerTable& producers, WallTime now) {
  Offset next{};
  for (const protocol::ByteView bytes : read.batches) {
    const protocol::RecordBatch batch(bytes);
    next = Offset{batch.next_offset()};
    const std::optional<ProducerBatch> of = ProducerBatch::of(batch);
    if (of && !batch.control()) producers.stored(*of, Offset{batch.base_offset()}, LogPosition{0}, now);
  }
  return next;
}

Result<storage::ReadBatches> read_from(storage::LogStore& store, storage::PartitionId partition, Offset from,
                                       Offset end) {
  TRY(const storage::ReadPlan plan, store.plan_read(partition, {from, end, kReplayReadBytes}));
  return store.read(plan);
}

bool is_not_yet(const Result<storage::ReadBatches>& read) {
  return read.has_error() && read.error() == make_error_code(storage::StorageErrc::not_yet);
}

/// The first offset behind a damaged one that can be read again; `end` when there is none. Damage is taken for one
/// piece of unknown length: steps that grow find its far side, and halves the place where it ends.
template <class CanBeRead>
Offset behind_damage(Offset damaged, Offset end, CanBeRead can_be_read) {
  std::int64_t bad = damaged.value;
  std::int64_t good = std::min(bad + 1, end.value);
  for (std::int64_t step = 1; good < end.value && !can_be_read(Offset{good}); step *= 2) {
    bad = good;
    good = std::min(good + step, end.value);
  }
  while (good - bad > 1) {
    const std::int64_t middle = bad + (good - bad) / 2;
    (can_be_read(Offset{middle}) ? good : bad) = middle;
  }
  return Offset{good};
}

}  // namespace

bool ProducerKeeper::restore(Partition& partition, WallTime now, Patience patience) {
  const storage::PartitionView view = store_.view(partition.place().stored);
  const Offset end = view.end;
  const Offset start = view.start;
  const auto read_at = [&](Offset from) { return read_from(store_, partition.place().stored, from, end); };
  const auto can_be_read = [&](Offset from) {
    const auto read = read_at(from);
    return read.has_value() && !read->batches.empty();
  };
  const bool usable = partition.producers().decode(view.kept_state);
  Offset next = usable ? std::max(view.kept_as_of, start) : start;
  if (next < end && !partition.UnkeptHook::is_linked())
    changed_.push_back(partition);  // so that the next start need not do it again
  std::optional<Offset> damaged;
  while (next < end) {
    const auto read = read_at(next);
    if (is_not_yet(read) && patience == Patience::kWaits) return false;
    if (read.has_value() && !read->batches.empty()) {
      next = replay(*read, partition.producers(), now);
    } else {
      if (!damaged) damaged = next;
      next = behind_damage(next, end, can_be_read);
    }
  }
  expire(partition, now);
  if (usable && !damaged) return true;
  log(LogLevel::kWarning, "partition", "what is known of the producers may lack something",
      {{"topic", partition.topic().name},
       {"partition", std::to_string(partition.place().index)},
       {"first_damaged_offset", damaged ? std::to_string(damaged->value) : std::string("none")}});
  return true;
}

void ProducerKeeper::appended(Partition& partition, std::size_t bytes) {
  if (!partition.UnkeptHook::is_linked()) changed_.push_back(partition);
  appended_bytes_ += bytes;
  if (appended_bytes_ < kKeepIntervalBytes) return;
  appended_bytes_ = 0;
  due_.splice(due_.end(), changed_);
}

void ProducerKeeper::expire(Partition& partition, WallTime now) const {
  partition.producers().expire({now.milliseconds - expiration_ms_});
}

void ProducerKeeper::turn(WallTime now) {
  std::size_t bytes = 0;
  while (!due_.empty() && bytes < kKeptBytesPerTurn) bytes += 1 + keep(due_.front(), now);
}

void ProducerKeeper::keep_all(WallTime now) {
  due_.splice(due_.end(), changed_);
  while (!due_.empty()) keep(due_.front(), now);
}

std::size_t ProducerKeeper::keep(Partition& partition, WallTime now) {
  partition.UnkeptHook::unlink();
  expire(partition, now);
  const protocol::Bytes state = partition.producers().size() == 0 ? protocol::Bytes{} : partition.producers().encode();
  store_.keep_state(partition.place().stored, store_.view(partition.place().stored).end, state);
  return state.size();
}

}  // namespace braid::broker
