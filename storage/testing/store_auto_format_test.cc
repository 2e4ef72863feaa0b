// consumequeue.format=auto in a whole store: when it converts, what that costs, and what faults leave behind.
#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/commitlog/maintenance/queue_review.h"
#include "storage/consumequeue/format_choice.h"
#include "storage/env/split_mix.h"
#include "storage/inspect/rebuild_shard.h"
#include "storage/testing/inspected_store.h"
#include "storage/testing/random_seed.h"

namespace braid::storage::store_auto_format_test {
namespace {

using enum QueueFormat;

constexpr std::int64_t kMinuteMs = 60'000;
constexpr const char* kUnitDirectory = "consumequeue/orders/0";
constexpr const char* kCompactDirectory = "consumequeue/orders/0.compact";

/// Starts with 50,000 tiny records in queue files, which is just below 1 MiB.
class AutoFormat : public testing::Test, public InspectedStore {
 protected:
  AutoFormat() {
    options().queue_rebuild_step_bytes = 8 * 1024;
    restart();
    create("orders");
    add(50);
  }

  PartitionId id() { return named("orders"); }
  QueueFormats& formats() { return store().queue_formats(); }
  QueueFormat format() { return store().state().partition(id())->identity->queue_format.load(); }
  void set(QueueSetting setting) { formats().configure({.others = setting}); }
  void restart(QueueSetting setting = QueueSetting::kAuto) {
    protocol::check(close_and_open(), "the store opens");
    set(setting);
  }
  void add(int batches) {
    for (int i = 0; i < batches; ++i)
      append_batch(id(), make_batch({.count = 1000, .body_bytes = 1000, .seed = ++batches_}), Durability::kSynced);
    settle(now_ms_);
  }
  /// Lets time pass in the ticks of the maintenance thread.
  void wait(std::int64_t duration_ms) {
    for (const std::int64_t end_ms = now_ms_ + duration_ms; now_ms_ < end_ms;) settle(now_ms_ += kMaintenanceTickMs);
  }
  bool exists(const char* directory) { return files().list(directory).has_value(); }
  void start_converting() {
    add(10);
    for (int i = 0; i < 240 && !exists(kCompactDirectory); ++i) wait(kMaintenanceTickMs);
    ASSERT_TRUE(exists(kCompactDirectory));
    ASSERT_EQ(format(), kRocketMq);
  }
  void expect_only(QueueFormat expected) {
    EXPECT_EQ(format(), expected);
    EXPECT_EQ(exists(kCompactDirectory), expected == kCompact);
    EXPECT_EQ(exists(kUnitDirectory), expected == kRocketMq);
    EXPECT_EQ(formats().pending_count(), 0U);
    EXPECT_EQ(difference_to_model(), "");
  }

 private:
  std::int64_t now_ms_ = 0;
  std::uint64_t batches_ = 0;
};

TEST_F(AutoFormat, ConvertsWithinAMinuteOfCrossingTheThresholdAndIsThrottled) {
  wait(kMinuteMs);
  expect_only(kRocketMq);
  start_converting();
  wait(1000);
  EXPECT_EQ(format(), kRocketMq) << "four more steps do not cover the log";
  wait(2000);
  expect_only(kCompact);
  EXPECT_EQ(formats().automatic_count(), 1U);
}

TEST_F(AutoFormat, ConvertsWhatAnEarlierReleaseLeftWithoutAnyAppend) {
  set(QueueSetting::kRocketMq);
  add(10);
  wait(kMinuteMs);
  expect_only(kRocketMq);
  restart();
  wait(kMinuteMs);
  expect_only(kCompact);
}

TEST_F(AutoFormat, StaysCompactThroughRetentionRestartsAndRebuilds) {
  add(10);
  wait(kMinuteMs);
  trim(id(), Offset{50'000});
  wait(kMinuteMs);
  expect_only(kCompact);
  ASSERT_TRUE(reopen_after({CutVariant::kKeepAll, 0}));
  restart();
  wait(kMinuteMs);
  expect_only(kCompact);
  ASSERT_TRUE(store().close().has_value());
  const auto disk = files().after_cut({CutVariant::kKeepAll, 0});
  InspectLines lines;
  rebuild_shard(*disk, options(), InspectFormat::kText, {}, lines);
  const auto rebuilt = *CommitLogStore::open(*disk, options(), {});
  EXPECT_EQ(rebuilt->state().partitions().begin()->second.identity->queue_format.load(), kCompact);
}

TEST_F(AutoFormat, ChoosesAgainWhenBothCheckpointsAreLost) {
  add(10);
  wait(kMinuteMs);
  options().from_log_only = true;
  restart();
  wait(kMinuteMs);
  add(10);
  expect_only(kCompact);
}

TEST_F(AutoFormat, ConvertsWhenRetentionLeavesOnlyTinyRecords) {
  trim(id(), Offset{50'000});
  for (int i = 0; i < 350; ++i) append(id(), 15'000);
  const Offset tiny = store().view(id()).end;
  add(53);
  wait(kMinuteMs);
  expect_only(kRocketMq);
  trim(id(), tiny);
  wait(kMinuteMs);
  expect_only(kCompact);
}

TEST_F(AutoFormat, FollowsChangesOfTheSettingAndOfTags) {
  start_converting();
  set(QueueSetting::kAutoWithTags);
  wait(kMinuteMs);
  expect_only(kRocketMq);
  for (const auto& [setting, expected] :
       {std::pair{QueueSetting::kAuto, kCompact}, std::pair{QueueSetting::kAutoWithTags, kRocketMq},
        std::pair{QueueSetting::kCompact, kCompact}, std::pair{QueueSetting::kAuto, kCompact},
        std::pair{QueueSetting::kRocketMq, kRocketMq}}) {
    set(setting);
    wait(kMinuteMs);
    expect_only(expected);
  }
}

TEST_F(AutoFormat, AnExplicitSettingLiftsTheThrottle) {
  start_converting();
  set(QueueSetting::kCompact);
  add(0);
  expect_only(kCompact);
}

TEST_F(AutoFormat, WaitsForRoom) {
  const DiskSpace space = *files().space();
  files().set_capacity(space.total_bytes - space.available_bytes + kQueueConversionHeadroomBytes);
  add(10);
  wait(kMinuteMs);
  expect_only(kRocketMq);
  EXPECT_TRUE(formats().lacks_space());
  files().set_capacity(space.total_bytes);
  wait(kMinuteMs);
  expect_only(kCompact);
  EXPECT_FALSE(formats().lacks_space());
}

TEST_F(AutoFormat, GivesItsSpaceBackOnAFullDiskAndTriesLater) {
  start_converting();
  files().plan({.operation = Operation::kWrite, .error = ENOSPC});
  wait(kMaintenanceTickMs);
  expect_only(kRocketMq);
  files().clear_faults();
  wait(kMinuteMs);
  expect_only(kCompact);
}

TEST_F(AutoFormat, StartsOverAfterARestart) {
  start_converting();
  restart();
  wait(kMinuteMs);
  expect_only(kCompact);
}

TEST_F(AutoFormat, FinishesAfterAPowerLossAtEveryCall) {
  set(QueueSetting::kRocketMq);
  add(10);
  restart();
  SplitMix random(test_seed());
  std::vector<std::unique_ptr<MemoryFileSystem>> disks;
  files().observe([&](const MemoryCall& call) {
    if (call.changes_disk)
      disks.push_back(files().after_cut({kCutVariants[random.below(kCutVariants.size())], random.next()}));
  });
  wait(kMinuteMs);
  files().observe({});
  ASSERT_GT(disks.size(), 20U);
  for (const auto& disk : disks) {
    const auto reopened = *CommitLogStore::open(*disk, options(), {});
    EXPECT_FALSE(reopened->report().has(RecoveryFinding::Kind::kBadQueue));
    reopened->queue_formats().configure({.others = QueueSetting::kAuto});
    for (int tick = 0; tick < 60; ++tick) {
      const protocol::Instant now(std::chrono::seconds{tick});
      ASSERT_TRUE(reopened->background().write_out(now).has_value());
      if (std::unique_ptr<Chore> chore = reopened->background().next_chore(now)) {
        chore->run();
        ASSERT_TRUE(reopened->background().finish(std::move(chore)).has_value());
      }
    }
    EXPECT_TRUE(disk->list(kCompactDirectory).has_value() && disk->list(kUnitDirectory).has_error());
    StoreModel expected = model();
    if (reopened->report().was_cut) expected.raise_epochs();
    ASSERT_EQ(difference(*reopened, expected), "");
  }
}

TEST_F(AutoFormat, ReadsLittleOfALogThatOtherTopicsFill) {
  set(QueueSetting::kRocketMq);
  const PartitionId bulk = create("bulk");
  for (int i = 0; i < 300; ++i) append(bulk, 15'000);
  add(10);
  wait(kMinuteMs);
  set(QueueSetting::kAuto);
  std::size_t reads = 0;
  files().observe([&](const MemoryCall& call) {
    reads += call.operation == Operation::kOpen && call.path.starts_with("commitlog/") ? 1U : 0U;
  });
  wait(kMinuteMs);
  files().observe({});
  EXPECT_LT(reads, store().state().files().size() / 4) << "the files of the other topic are not opened";
  expect_only(kCompact);
}

TEST_F(AutoFormat, ACopyInAnotherStoreKeepsTheFormatUnlessASettingSaysOtherwise) {
  add(10);
  wait(kMinuteMs);
  for (const QueueSetting setting : {QueueSetting::kAuto, QueueSetting::kRocketMq}) {
    TestStore other;
    other.store().queue_formats().configure({.others = setting});
    const PartitionIdentity& copy = *other.store().state().partition(other.create("orders"))->identity;
    other.store().queue_formats().inherit(formats(), copy.topic, copy.queue);
    EXPECT_EQ(copy.queue_format.load(), setting == QueueSetting::kAuto ? kCompact : kRocketMq);
  }
}

TEST(QueueReviewCost, TenThousandPartitionsAreReviewedInSlicesAndOnlyAfterAChange) {
  ShardState state(LogGeometry{1 << 30});
  QueueReview review(state);
  const QueueSettings settings{.others = QueueSetting::kAuto};
  for (std::int32_t queue = 0; queue < 10'000; ++queue) {
    PartitionRecord record;
    record.queue = QueueId{queue};
    record.name = "orders";
    ShardPartition& partition = state.restore(record, ConsumeQueue::restored(Offset{0}, Offset{60'000}));
    if (queue > 0) review.note_change(partition);
  }
  std::size_t admitted = 0;
  for (int second = 0; second < 60; ++second) {
    if (!review.step(settings, protocol::Instant(std::chrono::seconds{second}))) continue;
    admitted += review.admit(settings, {}, INT64_MAX).size();
    EXPECT_LE(admitted, 700U * static_cast<std::size_t>(second + 1));
    EXPECT_LE(second, 30);
  }
  EXPECT_EQ(admitted, 9999U) << "the first partition has not changed";
}

}  // namespace
}  // namespace braid::storage::store_auto_format_test
