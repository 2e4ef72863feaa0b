// Power loss at every call that changes the disk. Afterwards each partition must be in a state that it has been in, and
// not an older one than was acknowledged.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "storage/partition/partition_store.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/random_operations.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/small_partition_store.h"
#include "storage/threads/background_work.h"

namespace braid::storage::partition_crash_test {
namespace {

/// Whether the partition holds the records of `state`. If a truncation to `end_min` came next, it may be half done.
bool matches(LogStore& store, PartitionId id, StoreModel::Partition state, Offset end_min) {
  const PartitionView view = store.view(id);
  if (view.start != state.start || view.end > state.end || view.end < end_min) return false;
  StoreModel::truncate(state, view.end);
  // Recovery may start a new epoch, and kept state is only as new as the last checkpoint.
  if (!view.epochs.empty() && view.epochs.back().start == view.end) state.epoch_begins.push_back(view.epochs.back());
  state.kept_as_of = view.kept_as_of;
  state.kept.assign(view.kept_state.begin(), view.kept_state.end());
  return view.kept_as_of <= view.end && difference(store, id, state).empty();
}

class PowerLossRun {
 public:
  PowerLossRun(std::uint64_t seed, Lies lies)
      : operations_(seed, {.topics = 2, .queues = 2, .body_bytes_max = 900}), random_(seed) {
    files_.tell(lies);
    files_.observe([this](const MemoryCall& call) {
      if (call.changes_disk && failure_.empty()) lose_power();
    });
  }

  /// The first violation, or an empty string.
  std::string run() {
    PartitionReport report;
    const auto store = PartitionStore::open(files_, small_partition_options(), report).value();
    for (int i = 0; i < 80 && failure_.empty(); ++i) {
      failure_ += operations_.step(*store);
      states_.push_back(operations_.model());
      if (random_.chance(1, 3)) work(*store, protocol::Instant(std::chrono::seconds(5 * i)));
      check_disks();
      if (!store->wants_write_out() && store->progress().synced == store->progress().written)
        states_ = {operations_.model()};
    }
    EXPECT_TRUE(store->close().has_value());
    check_disks();
    return failure_;
  }
  std::uint64_t crash_points() const { return crash_points_; }

 private:
  void work(LogStore& store, protocol::Instant now) {
    if (random_.chance(1, 2)) store.request_sync();
    EXPECT_TRUE(store.background().write_out(now).has_value());
    if (std::unique_ptr<Chore> task = store.background().next_chore(now)) {
      task->run();
      EXPECT_TRUE(store.background().finish(std::move(task)).has_value());
    }
  }

  /// Kafka's format cannot tell a deleted file's batch from a new one, so the variant that exposes such blocks is left
  /// out.
  PowerCut any_loss() {
    const CutVariant variant = kCutVariants[random_.below(kCutVariants.size())];
    return {variant == CutVariant::kLengthWithoutBytes ? CutVariant::kRandomPages : variant, random_.next()};
  }
  void lose_power() { disks_.push_back(files_.after_cut(any_loss())); }

  /// Runs between operations, because a truncation reaches the disk before the model knows it.
  void check_disks() {
    for (const auto& disk : std::exchange(disks_, {})) {
      ++crash_points_;
      if (random_.chance(1, 3)) {
        PartitionReport report;
        disk->cut_power_after(random_.below(20));
        static_cast<void>(PartitionStore::open(*disk, small_partition_options(), report));  // may be interrupted
        disk->restart(any_loss());
      }
      if (failure_.empty()) failure_ = violation(*disk);
    }
  }

  std::string violation(MemoryFileSystem& disk) const {
    PartitionReport report;
    const auto opened = PartitionStore::open(disk, small_partition_options(), report);
    if (!report.errors.empty()) return report.errors[0].path + ": " + report.errors[0].text;
    if (!report.repairs.empty()) return report.repairs[0].path + ": " + report.repairs[0].text;
    if (!report.reindexed.empty()) return report.reindexed[0].path + ": " + report.reindexed[0].text;
    if (opened.has_error()) return opened.error().message();
    PartitionStore& store = **opened;
    std::set<StoreModel::Key> keys;
    for (const auto& [key, partition] : states_.front().partitions) keys.insert(key);
    for (const PartitionId id : store.partitions()) {
      keys.emplace(store.view(id).topic, store.view(id).queue.value);
      const auto segments = store.segment_files(id);
      for (const auto& segment : *segments)
        if (const auto findings = segment->verify(); !findings.empty())
          return findings[0].path + ": " + findings[0].text;
    }
    const bool allowed = std::ranges::all_of(keys, [&](const StoreModel::Key& key) { return is_allowed(store, key); });
    return allowed ? "" : "a partition is in none of the allowed states";
  }

  bool is_allowed(LogStore& store, const StoreModel::Key& key) const {
    const std::optional<PartitionId> id = store.find(key.first, QueueId{key.second});
    for (std::size_t i = 0; i < states_.size(); ++i) {
      if (id.has_value() != states_[i].partitions.contains(key)) continue;
      if (!id) return true;
      const StoreModel::Partition& state = states_[i].partitions.at(key);
      const auto& next = states_[std::min(i + 1, states_.size() - 1)].partitions;
      const StoreModel::Partition& after = next.contains(key) ? next.at(key) : state;
      if (matches(store, *id, state, std::min(state.end, after.end))) return true;
      if (!after.batches.empty()) continue;
      StoreModel::Partition trimmed = state;  // a reset trims and then truncates towards its offset
      StoreModel::trim(trimmed, std::min(after.start, state.end));
      if (matches(store, *id, trimmed, trimmed.start)) return true;
    }
    return false;
  }

  MemoryFileSystem files_;
  RandomOperations operations_;
  SplitMix random_;
  std::vector<StoreModel> states_{1};  // the last acknowledged state and all later ones
  std::vector<std::unique_ptr<MemoryFileSystem>> disks_;
  std::uint64_t crash_points_ = 0;
  std::string failure_;
};

TEST(PartitionCrash, LosesNothingAcknowledgedAtAnyCall) {
  std::uint64_t points = 0;
  for (std::uint64_t seed = test_seed(); points < test_scale(3'000, 200'000); ++seed) {
    PowerLossRun run(seed, {});
    ASSERT_EQ(run.run(), "") << "seed " << seed;
    points += run.crash_points();
  }
  print_count(points, "crash points");
}

TEST(PartitionCrash, RecordsThatWereRecoveredAfterAKillSurviveAPowerLoss) {
  const auto recovered_ends = [](MemoryFileSystem& disk) {
    PartitionReport report;
    const auto store = PartitionStore::open(disk, small_partition_options(), report).value();
    std::map<std::pair<TopicId, QueueId>, std::int64_t> ends;
    for (const PartitionId id : store->partitions())
      ends[{store->view(id).topic, store->view(id).queue}] = store->view(id).end.value;
    return ends;
  };
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    MemoryFileSystem files;
    PartitionReport report;
    const auto store = PartitionStore::open(files, small_partition_options(), report).value();
    RandomOperations operations(seed, {});
    for (int i = 0; i < 40; ++i) ASSERT_EQ(operations.step(*store), "");
    std::vector<std::unique_ptr<MemoryFileSystem>> killed;
    files.observe([&](const MemoryCall& call) {
      if (call.operation == Operation::kSync) killed.push_back(files.after_cut({CutVariant::kKeepAll}));
    });
    ASSERT_TRUE(store->close().has_value());
    for (const auto& disk : killed) {
      const auto ends = recovered_ends(*disk);
      disk->restart({CutVariant::kDropUnsynced});
      ASSERT_EQ(recovered_ends(*disk), ends) << "seed " << seed;
    }
  }
}

TEST(PartitionCrash, RecoveryAfterAKillSyncsNoFileOfAnotherProgram) {
  MemoryFileSystem files;
  PartitionReport report;
  const auto store = PartitionStore::open(files, small_partition_options(), report).value();
  RandomOperations operations(1, {});
  for (int i = 0; i < 40; ++i) ASSERT_EQ(operations.step(*store), "");
  const auto killed = files.after_cut({CutVariant::kKeepAll});
  ASSERT_TRUE(killed->open("backup.tar", {.mode = OpenMode::kCreate}).has_value());
  killed->plan({.operation = Operation::kOpen, .path_prefix = "backup.tar", .error = EACCES});
  EXPECT_TRUE(PartitionStore::open(*killed, small_partition_options(), report).has_value());
}

TEST(PartitionCrash, NoticesEachKindOfMissingSync) {
  for (const Lies lies : {Lies{.sync = true}, Lies{.sync_directory = true}}) {
    std::uint64_t seed = 0;
    while (seed < 50 && PowerLossRun(seed, lies).run().empty()) ++seed;
    EXPECT_LT(seed, 50U);
  }
}

}  // namespace
}  // namespace braid::storage::partition_crash_test
