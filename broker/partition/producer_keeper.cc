#include "broker/partition/producer_keeper.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "broker/logging/log.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/producer_replay.h"

namespace braid::broker {
namespace {

using storage::AgeClock;
using storage::Offset;

constexpr std::size_t kKeepIntervalBytes = std::size_t{16} << 20;  // a start reads about so much again: 50 ms
constexpr std::size_t kKeptBytesPerTurn = std::size_t{256} << 10;  // below a millisecond of the lane
constexpr std::size_t kKeptPartitionsPerTurn = 256;                // likewise, however small their states are
constexpr std::size_t kAppendedBytesPerKeptByte = 4;               // a very large state is saved less often

void warn_of_incomplete_state(const Partition& partition, std::optional<Offset> damaged) {
  log(LogLevel::kWarning, "partition", "producer state may be incomplete",
      {{"topic", partition.topic().name},
       {"partition", std::to_string(partition.place().index)},
       {"first_damaged_offset", damaged ? std::to_string(damaged->value) : std::string("none")}});
}

}  // namespace

std::vector<Partition*> ProducerKeeper::restore(std::span<Partition* const> partitions, const AgeClock& ages,
                                                Patience patience) {
  std::vector<ProducerReplay> replays;
  for (Partition* const partition : partitions) {
    const storage::PartitionView view = store_.view(partition->place().stored);
    const bool usable = partition->producers().decode(view.kept_state);
    if (!usable) warn_of_incomplete_state(*partition, std::nullopt);
    // Batches after the saved state have been deleted, so its sequences would reject a producer's next batch.
    const bool lacks_batches = view.kept_as_of < view.start;
    // Compaction may have removed the marker that ends a saved open transaction.
    const bool lacks_markers =
        view.kept_as_of < view.compacted_end && partition->producers().transaction_counts().open > 0;
    if (lacks_batches || lacks_markers) partition->producers().clear();
    const Offset next = usable && !lacks_batches && !lacks_markers ? view.kept_as_of : view.start;
    if (next < view.end) replays.push_back({.partition = partition, .next = next, .end = view.end});
  }
  replay_producers(store_, replays, ages.stamp(), patience == Patience::kWaits);
  for (Partition* const partition : partitions) {
    const storage::PartitionView view = store_.view(partition->place().stored);
    partition->producers().commit(partition->high_watermark());
    partition->producers().prune(ages, expiration_ms_, std::max(view.start, view.compacted_end));
  }

  std::vector<Partition*> postponed;
  for (const ProducerReplay& replay : replays) {
    if (replay.next < replay.end) {
      postponed.push_back(replay.partition);
      continue;
    }
    if (replay.first_corrupt) warn_of_incomplete_state(*replay.partition, replay.first_corrupt);
    // Saving the result spares the next start this work.
    if (!replay.partition->UnkeptHook::is_linked()) changed_.push_back(*replay.partition);
  }
  return postponed;
}

void ProducerKeeper::appended(Partition& partition, protocol::ByteView batch, const storage::Appended& place,
                              LaneServices& lane) {
  if (const protocol::RecordBatch header(batch); header.has_producer_id())
    partition.apply_to_producers(header, place.base, place.end_position, lane.ages().stamp(), expects_truncation_);
  if (!partition.UnkeptHook::is_linked()) changed_.push_back(partition);
  appended_bytes_ += batch.size();
  if (appended_bytes_ < std::max(kKeepIntervalBytes, kAppendedBytesPerKeptByte * kept_bytes_)) return;
  appended_bytes_ = kept_bytes_ = 0;
  due_.splice(due_.end(), changed_);
}

void ProducerKeeper::truncated(Partition& partition, const AgeClock& ages) {
  if (!partition.producers().roll_back(store_.view(partition.place().stored).end) &&
      !restore(std::array{&partition}, ages, Patience::kGoesOn).empty())
    return;               // the disk hangs, and an incomplete state must not be saved
  keep(partition, ages);  // the truncation may have dropped the saved state
}

void ProducerKeeper::reset(Partition& partition, protocol::ByteView state) {
  if (!partition.producers().decode(state)) warn_of_incomplete_state(partition, std::nullopt);
  save(partition);
}

void ProducerKeeper::merge(Partition& partition, protocol::ByteView state) {
  const std::size_t known = partition.producers().size();
  if (!partition.producers().merge(state)) warn_of_incomplete_state(partition, std::nullopt);
  if (partition.producers().size() > known) save(partition);
}

void ProducerKeeper::keep_below(Partition& partition, Offset end) {
  if (store_.view(partition.place().stored).kept_as_of >= end) return;
  partition.producers().commit(end);  // a follower can learn the log start before the high watermark
  save(partition);
}

void ProducerKeeper::prune(Partition& partition, Offset below, const AgeClock& ages) {
  if (!partition.producers().prune(ages, expiration_ms_, below)) return;
  partition.UnkeptHook::unlink();
  pruned_.push_back(partition);  // the store's copy shrinks too
}

void ProducerKeeper::expire(Partition& partition, const AgeClock& ages) const {
  partition.producers().expire(ages, expiration_ms_);
}

void ProducerKeeper::turn(const AgeClock& ages) {
  // Each list has its own limit, so that neither starves the other.
  const auto keep_some = [&](Unkept& partitions) {
    std::size_t bytes = 0;
    for (std::size_t left = kKeptPartitionsPerTurn; left > 0 && !partitions.empty() && bytes < kKeptBytesPerTurn;
         --left)
      bytes += keep(partitions.front(), ages);
    return bytes;
  };
  keep_some(pruned_);
  kept_bytes_ += keep_some(due_);
}

void ProducerKeeper::keep_all(const AgeClock& ages) {
  due_.splice(due_.end(), pruned_);
  due_.splice(due_.end(), changed_);
  while (!due_.empty()) keep(due_.front(), ages);
}

std::size_t ProducerKeeper::keep(Partition& partition, const AgeClock& ages) {
  expire(partition, ages);
  return save(partition);
}

std::size_t ProducerKeeper::save(Partition& partition) {
  partition.UnkeptHook::unlink();
  const ProducerTable& producers = partition.producers();
  const std::optional<Offset> unsaved = producers.reversible_from();
  if (unsaved) changed_.push_back(partition);
  const protocol::Bytes state = producers.encode();
  store_.keep_state(partition.place().stored, unsaved.value_or(store_.view(partition.place().stored).end), state);
  return state.size();
}

}  // namespace braid::broker
