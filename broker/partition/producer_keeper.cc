#include "broker/partition/producer_keeper.h"

#include <algorithm>
#include <optional>
#include <string>

#include "broker/logging/log.h"
#include "broker/partition/producer_replay.h"

namespace braid::broker {
namespace {

using protocol::WallTime;
using storage::Offset;

constexpr std::size_t kKeepIntervalBytes = std::size_t{32} << 20;  // a start reads about so much again: 0.1 s
constexpr std::size_t kKeptBytesPerTurn = std::size_t{256} << 10;  // below a millisecond of the lane

void warn_of_incomplete_state(const Partition& partition, std::optional<Offset> damaged) {
  log(LogLevel::kWarning, "partition", "producer state may be incomplete",
      {{"topic", partition.topic().name},
       {"partition", std::to_string(partition.place().index)},
       {"first_damaged_offset", damaged ? std::to_string(damaged->value) : std::string("none")}});
}

}  // namespace

std::vector<Partition*> ProducerKeeper::restore(std::span<Partition* const> partitions, WallTime now,
                                                Patience patience) {
  std::vector<ProducerReplay> replays;
  for (Partition* const partition : partitions) {
    const storage::PartitionView view = store_.view(partition->place().stored);
    const bool usable = partition->producers().decode(view.kept_state);
    if (!usable) warn_of_incomplete_state(*partition, std::nullopt);
    // Batches after the saved state have been deleted, so its sequences would reject a producer's next batch.
    if (view.kept_as_of < view.start) partition->producers().clear();
    const Offset next = usable ? std::max(view.kept_as_of, view.start) : view.start;
    if (next < view.end) replays.push_back({.partition = partition, .next = next, .end = view.end});
  }
  replay_producers(store_, replays, now, patience == Patience::kWaits);
  for (Partition* const partition : partitions) expire(*partition, now);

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
