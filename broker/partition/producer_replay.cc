#include "broker/partition/producer_replay.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;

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

class ProducerReplayer {
 public:
  ProducerReplayer(storage::LogStore& store, DiskQueue& disk, protocol::WallTime now, bool wait_for_rebuild)
      : store_(store), disk_(disk), now_(now), wait_for_rebuild_(wait_for_rebuild) {}

  /// Advances every partition by the same fraction of its backlog, which keeps them close together in the log.
  /// Returns those that need another round.
  std::vector<ProducerReplay*> run_round(std::span<ProducerReplay* const> active) {
    double backlog = 0;
    for (const ProducerReplay* replay : active) backlog += backlog_of(*replay);
    std::vector<storage::ReadPlan> plans;
    std::vector<ProducerReplay*> planned;
    std::vector<ProducerReplay*> unfinished;
    for (ProducerReplay* const replay : active) {
      const auto bytes = static_cast<std::size_t>(double{kRestoreRoundBytes} * backlog_of(*replay) / backlog);
      auto plan = store_.plan_read(replay->partition->place().stored, {replay->next, replay->end, bytes});
      if (plan.has_value()) {
        plans.push_back(*std::move(plan));
        planned.push_back(replay);
      } else if (advance_alone(*replay)) {
        unfinished.push_back(replay);
      }
    }
    const storage::ReadResults results = read_many(std::move(plans));
    if (disk_.failed()) return {};
    for (std::size_t i = 0; i < planned.size(); ++i) {
      const bool has_batches = results[i].has_value() && !results[i]->batches.empty();
      if (has_batches ? apply(*results[i], *planned[i]) : advance_alone(*planned[i])) unfinished.push_back(planned[i]);
    }
    return unfinished;
  }

 private:
  static double backlog_of(const ProducerReplay& replay) {
    return static_cast<double>(replay.end.value - replay.next.value);
  }

  /// Returns whether the partition needs another round.
  bool apply(const storage::ReadBatches& read, ProducerReplay& replay) const {
    if (read.batches.empty()) replay.next = replay.end;  // compaction removed the rest
    ProducerTable& producers = replay.partition->producers();
    const Offset committed = replay.partition->high_watermark();
    for (const protocol::ByteView bytes : read.batches) {
      const protocol::RecordBatch batch(bytes);
      replay.next = Offset{batch.next_offset()};
      if (batch.has_producer_id())
        replay.partition->apply_to_producers(batch, Offset{batch.base_offset()}, storage::LogPosition{0}, now_,
                                             replay.next > committed);
    }
    producers.commit(committed);
    return replay.next < replay.end;
  }

  /// Gets past a batch that is corrupt or larger than the partition's share of a round. Returns like apply().
  bool advance_alone(ProducerReplay& replay) {
    const auto read = read_one_batch(replay, replay.next);
    if (read.has_value()) return apply(*read, replay);
    if (disk_.failed()) return false;
    if (wait_for_rebuild_ && read.error() == make_error_code(storage::StorageErrc::not_yet)) return false;
    if (!replay.first_corrupt) replay.first_corrupt = replay.next;
    const Offset next =
        behind_damage(replay.next, replay.end, [&](Offset from) { return read_one_batch(replay, from).has_value(); });
    if (disk_.failed()) return false;
    replay.next = next;
    return replay.next < replay.end;
  }

  Result<storage::ReadBatches> read_one_batch(const ProducerReplay& replay, Offset from) {
    TRY(const storage::ReadPlan plan, store_.plan_read(replay.partition->place().stored, {from, replay.end, 1}));
    return std::move(read_many({plan}).front());
  }

  /// The reads own their data, because they are left behind if the disk hangs.
  storage::ReadResults read_many(std::vector<storage::ReadPlan> plans) {
    const std::size_t count = plans.size();
    const auto results = std::make_shared<storage::ReadResults>();
    const bool ended = disk_.run_blocking([&store = store_, results, owned = std::move(plans)] {
      *results = store.read_many(owned, {.bytes_left = 2 * kRestoreRoundBytes});
    });
    if (ended) return std::move(*results);
    storage::ReadResults failures;
    while (failures.size() < count) failures.emplace_back(make_error_code(storage::StorageErrc::failed));
    return failures;
  }

  storage::LogStore& store_;
  DiskQueue& disk_;
  const protocol::WallTime now_;
  const bool wait_for_rebuild_;
};

}  // namespace

void replay_producers(storage::LogStore& store, std::span<ProducerReplay> replays, protocol::WallTime now,
                      bool wait_for_rebuild) {
  if (replays.empty()) return;
  ProducerReplayer replayer(store, replays.front().partition->store().disk(), now, wait_for_rebuild);
  std::vector<ProducerReplay*> active;
  for (auto next = replays.begin(); next != replays.end() || !active.empty();) {
    while (next != replays.end() && active.size() < kRestorePartitionsMax) active.push_back(&*next++);
    active = replayer.run_round(active);
  }
}

}  // namespace braid::broker
