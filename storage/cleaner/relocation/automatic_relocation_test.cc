#include <gtest/gtest.h>
#include "storage/env/passing_file_system.h"
#include "storage/env/split_mix.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/random_seed.h"

namespace braid::storage {
namespace {
namespace automatic_relocation_test {

constexpr int kTopics = 8;
constexpr CleaningPolicy kAuto{.relocates_scattered = true};

/// Lets a test report the failed sync of another job.
class SharedDisk final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;
  SyncFailures sync_failures() const override { return failures; }

  SyncFailures failures;
};

/// The tail and the log files have 128 KiB.
class AutomaticRelocation : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world.open().has_value());
    for (int topic = 0; topic < kTopics; ++topic) world.create(topic, kAuto);
    world.clean();  // saves that no topic needs a grace period
  }

  void set_policies(const CleaningPolicy& policy) {
    for (auto& [topic, current] : world.policies) current = policy;
  }
  bool append(int topic, std::size_t bytes = 900) {
    ++serial_;
    return world.append(topic, {{std::to_string(serial_ % 23), std::to_string(serial_) + std::string(bytes, 'v')}});
  }
  /// By default a round is 8 KiB.
  void interleave(int rounds, std::size_t bytes = 900) {
    for (int i = 0; i < rounds * kTopics; ++i) ASSERT_TRUE(append(i % kTopics, bytes));
  }
  std::int64_t boundary(int topic) const { return world.store->table().entry(world.id(topic)).boundary.value; }
  std::int64_t used_bytes() {
    const DiskSpace space = disk.space().value();
    return static_cast<std::int64_t>(space.total_bytes - space.available_bytes);
  }
  void expect_intact(CleanedStore& subject) {
    for (int topic = 0; topic < kTopics; ++topic) EXPECT_EQ(subject.consume(topic), world.appended[topic]) << topic;
  }

  MemoryFileSystem disk;
  SharedDisk shared{disk};
  CleanedStore world{shared, Layout::kCommitLog};

 private:
  int serial_ = 0;
};

TEST_F(AutomaticRelocation, BeginsAtHalfOfTheTailAndCopiesFromIt) {
  world.cleaner_settings.backoff_ms = world.cleaner_settings.retention_interval_ms = 1'000'000;
  interleave(3);
  world.clean(1, 2);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  interleave(6);
  disk.plan({.operation = Operation::kRead, .path_prefix = "commitlog", .for_ever = true});
  world.clean();
  for (int topic = 0; topic < kTopics; ++topic) EXPECT_EQ(boundary(topic), 9);
  expect_intact(world);
  EXPECT_EQ(world.messages, "");
}

TEST_F(AutomaticRelocation, LeavesLargeBatchesInTheLog) {
  interleave(6, 10'000);
  world.clean(1000, 3);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
}

TEST_F(AutomaticRelocation, LeavesAPartitionThatHasTheLogToItself) {
  for (int i = 0; i < 400; ++i) append(0);
  world.clean(1000, 3);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
}

TEST_F(AutomaticRelocation, LeavesRecordsThatOptOutOrExpireSoon) {
  interleave(40);
  for (const CleaningPolicy& policy : {CleaningPolicy{}, {.retention = {.ms = 60'000}, .relocates_scattered = true}}) {
    set_policies(policy);
    world.clean(1000, 3);
    EXPECT_EQ(world.counters().relocated_bytes, 0);
  }
}

TEST_F(AutomaticRelocation, StopsAtTheHighWatermarkButNotAtAnOpenTransaction) {
  world.stable_end = Offset{2};
  world.high_watermark = Offset{7};
  interleave(9);
  world.clean(1000, 2);
  EXPECT_EQ(boundary(0), 7);
}

TEST_F(AutomaticRelocation, PausesBelowTheFloorAndThenFreesEachFileOfItsBacklog) {
  interleave(400);
  const std::int64_t before_bytes = used_bytes();
  disk.set_capacity(static_cast<std::uint64_t>(before_bytes * 100 / 85));
  world.clean(1000, 3);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  EXPECT_GT(world.cleaner->status()->backlog_bytes, 3'000'000);
  disk.set_capacity(1 << 30);
  std::int64_t peak_bytes = 0;
  world.between_jobs = [&] { peak_bytes = std::max(peak_bytes, used_bytes()); };
  world.clean(1000, 30);
  EXPECT_LT(peak_bytes, before_bytes + 6 * world.commit_log_options.new_store.file_bytes);
  EXPECT_LT(world.cleaner->status()->backlog_bytes, 70'000);
  expect_intact(world);
}

TEST_F(AutomaticRelocation, SecondCopiesDoNotFillTheDiskBesideLargeBatches) {
  world.create(kTopics, kAuto);
  for (int round = 0; round < 300; ++round) {
    interleave(1);
    append(kTopics, 12'000);
    world.clean(100);
  }
  std::int64_t live_bytes = 0;
  for (int topic = 0; topic <= kTopics; ++topic) live_bytes += world.view(topic).size_bytes;
  EXPECT_GT(boundary(0), 280);
  EXPECT_LT(used_bytes(), live_bytes * 5 / 4 + 3 * world.commit_log_options.new_store.file_bytes);
}

TEST_F(AutomaticRelocation, DiscardsItsCopiesWhenAnotherJobsSyncFails) {
  interleave(9);
  disk.observe([this](const MemoryCall& call) {
    if (call.operation == Operation::kWrite && call.path.starts_with(kRelocatedDirectory))
      shared.failures = {1, file_error(EIO)};
  });
  world.clean(1000);
  EXPECT_EQ(world.counters().errors, 1);
  EXPECT_EQ(boundary(0), 0);
  world.clean(1000);
  EXPECT_EQ(boundary(0), 9);
  expect_intact(world);
}

TEST_F(AutomaticRelocation, APartitionThatCannotMoveNeitherStopsTheOthersNorFillsTheDisk) {
  std::string broken;
  disk.observe([&](const MemoryCall& call) {
    if (broken.empty() && call.operation == Operation::kWrite && call.path.starts_with(kRelocatedDirectory))
      broken = call.path.substr(0, call.path.rfind('/'));
  });
  interleave(9);
  world.clean(1000);
  disk.observe({});
  disk.plan({.operation = Operation::kWrite, .path_prefix = broken, .for_ever = true});
  interleave(400);
  const std::int64_t before_bytes = used_bytes();
  world.clean(1000, 40);
  EXPECT_EQ(boundary(0), 9);
  EXPECT_GT(boundary(1), 100);
  EXPECT_LT(used_bytes(), before_bytes * 3 / 2);
  EXPECT_EQ(world.counters().errors, 3) << "it is not retried in every round";
  disk.clear_faults();
  world.clean(60'000, 30);
  EXPECT_GT(boundary(0), 390);
  expect_intact(world);
}

TEST_F(AutomaticRelocation, PowerLossAtEveryCallLosesNothing) {
  std::size_t cuts = 0;
  const auto cut_power = [&](const MemoryCall& call) {
    for (std::uint64_t i = 0; call.changes_disk && i < test_scale(1, kCutVariants.size()) && !HasFailure(); ++i) {
      SCOPED_TRACE(testing::Message() << ++cuts << " before " << name_of(call.operation) << " " << call.path);
      const auto image = disk.after_cut({kCutVariants[cuts % kCutVariants.size()], cuts});
      CleanedStore recovered(*image, Layout::kCommitLog);
      recovered.policies = world.policies;
      ASSERT_EQ(recovered.open().error(), boost::system::error_code{});
      expect_intact(recovered);
      recovered.clean(1000, 2);
      expect_intact(recovered);
      EXPECT_EQ(recovered.messages, "");
    }
  };
  for (const int rounds : {9, 20}) {
    interleave(rounds);
    disk.observe(cut_power);
    world.clean(1000, 3);
    disk.observe({});
  }
  EXPECT_GT(cuts, 100U);
  EXPECT_GT(boundary(0), 20);
}

TEST_F(AutomaticRelocation, SlicesOfOneReadEndNearEachOtherInTheLog) {
  for (int i = 0; i < 800; ++i)
    if (i % kTopics != 0 || i % (2 * kTopics) == 0) append(i % kTopics);
  std::vector<ReadPlan> plans(kTopics);
  for (int topic = 0; ReadPlan& plan : plans)
    plan = world.store->plan_read(world.id(topic++), {Offset{0}, Offset{50}, 20'000}).value();
  EXPECT_EQ(world.store->read_many(plans, {.bytes_left = 1 << 20})[0]->batches.size(), 20U);
  const ReadResults aligned = world.store->read_many(plans, {.bytes_left = 1 << 20, .ends_together = true});
  EXPECT_EQ(aligned[0]->batches.size(), 11U) << "this partition gets half as many records as the others";
  EXPECT_EQ(aligned[1]->batches.size(), 20U);
}

TEST_F(AutomaticRelocation, AReadOfBothPlacesSpendsItsBudgetInRequestOrder) {
  for (int topic = 1; topic < kTopics; topic += 2) world.policies[CleanedStore::topic_id(topic)] = {};
  interleave(9);
  world.clean(1000);
  ASSERT_EQ(boundary(0) - boundary(1), 9);
  std::vector<ReadPlan> plans(kTopics);
  for (int topic = 0; ReadPlan& plan : plans)
    plan = world.store->plan_read(world.id(topic++), {Offset{0}, Offset{9}, 10'000}).value();
  const ReadResults results = world.store->read_many(plans, {.bytes_left = 44'500, .ends_together = true});
  for (int topic = 0; const Result<ReadBatches>& result : results) {
    EXPECT_EQ(world.decode(*result), topic < 5 ? world.appended[topic] : RecordsByOffset{}) << topic;
    ++topic;
  }
}

/// Clients act between any two jobs that the cleaner runs on the lane. Topic 0 is compacted.
class RelocationSimulation : public AutomaticRelocation {
 protected:
  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(bound)));
  }

  void act_as_client() {
    const int topic = 1 + static_cast<int>(below(kTopics - 1));
    RecordsByOffset& records = world.appended[topic];
    const std::int64_t action = below(30);
    if (action < 4) append(topic);
    if (action > 1 || records.empty()) return;
    const auto at = std::next(records.begin(), below(std::ssize(records)));
    if (action == 0 && world.store->truncate(world.id(topic), Offset{at->first}).has_value()) {
      records.erase(at, records.end());
      for (std::int64_t i = below(12); i > 0; --i) append(topic);  // other records under the same offsets
    } else if (action == 1 && world.store->trim(world.id(topic), Offset{at->first}).has_value()) {
      records.erase(records.begin(), at);
    }
    world.settle();
  }

  void plan_fault() {
    const std::int64_t kind = below(8);
    if (kind > 2) return;
    disk.plan({.operation = kind == 0 ? std::optional(Operation::kSync) : std::nullopt,
               .path_prefix = std::string(kRelocatedDirectory),
               .nth = 1 + random_.below(kind == 0 ? 8 : 100),
               .for_ever = kind == 2,
               .error = kind == 2 ? ENOSPC : EIO});
  }

  void expect_model() {
    for (int topic = 1; topic < kTopics; ++topic) EXPECT_EQ(world.consume(topic), world.appended[topic]) << topic;
    const RecordsByOffset compacted = world.consume(0);
    for (const auto& [offset, record] : compacted) EXPECT_EQ(record, world.appended[0].at(offset));
    for (const auto& [offset, record] : world.latest(0, true)) EXPECT_TRUE(compacted.contains(offset)) << offset;
    world.appended[0] = compacted;
  }

  SplitMix random_{test_seed()};
};

TEST_F(RelocationSimulation, KeepsEveryRecordThroughTruncationDeletionCompactionAndFaults) {
  world.policies[CleanedStore::topic_id(0)] = {.relocates_scattered = true, .compacts = true, .segment_ms = 3000};
  std::int64_t relocated_bytes = 0;
  for (std::uint64_t round = 0; round < test_scale(300, 10'000) && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    interleave(static_cast<int>(below(20)));
    world.cleaner_settings.range_bytes_max = std::int64_t{4096} << below(8);
    plan_fault();
    world.between_jobs = [this] { act_as_client(); };
    world.clean(1000, 2);
    world.between_jobs = nullptr;
    disk.clear_faults();
    expect_model();
    if (below(4) != 0) continue;
    relocated_bytes += world.counters().relocated_bytes;
    disk.restart({kCutVariants[random_.below(kCutVariants.size())], random_.next()});
    ASSERT_EQ(world.open().error(), boost::system::error_code{});
    expect_model();
  }
  EXPECT_GT(relocated_bytes, 5 << 20);
}

}  // namespace automatic_relocation_test
}  // namespace
}  // namespace braid::storage
