// The cleaner's jobs together: none delays another, and nothing small keeps the disk from being freed.
#include <gtest/gtest.h>

#include "storage/cleaner/limits.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace cleaner_test {

constexpr int kSlow = 1;
constexpr int kBusy = 2;
constexpr int kTrickle = 3;
constexpr std::int64_t kLogFileBytes = 128 * 1024;

class CleanerJobs : public CleanedStoreTest {
 protected:
  /// Gives kSlow about 20 seconds of throttled work, during which kBusy gets 100 kB/s with a retention of one second.
  void run_beside_slow_job(const CleaningPolicy& slow) {
    world.create(kSlow, slow);
    world.create(kBusy, {{.retention = {.ms = 1000}}});
    world.create(kTrickle, CleaningPolicy{});
    for (int key = 0; key < 100; ++key) world.append(kSlow, {{std::to_string(key), std::string(2000, 'v')}});
    world.cleaner_settings.bytes_per_second_max = 20'000;
    const std::int64_t before_bytes = used_bytes();
    world.in_pauses = [&](std::int64_t duration_ms) {
      world.advance(duration_ms);
      if (duration_ms < kCleanerTickMsMin || world.uptime_ms > 30'000) return;
      fill(kBusy, 1, 5000);
      fill(kTrickle, 1, 1);
      retained_bytes_max = std::max(retained_bytes_max, world.view(kBusy).size_bytes);
      grown_bytes_max = std::max(grown_bytes_max, used_bytes() - before_bytes);
    };
    world.clean(10);
    world.in_pauses = nullptr;
    EXPECT_GT(world.uptime_ms, 19'000);
    expect_contents(kSlow, world.appended[kSlow]);
    expect_contents(kTrickle, world.appended[kTrickle]);
  }

  /// kBusy gets 2 MB that expire, and kTrickle ten small batches in between.
  void interleave_and_expire() {
    for (int i = 0; i < 10; ++i) {
      fill(kTrickle, 1, 10);
      fill(kBusy, 20, 10'000);
    }
    world.clean(2000, 4);
  }

  std::int64_t retained_bytes_max = 0;
  std::int64_t grown_bytes_max = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, CleanerJobs, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(CleanerJobs, ASlowCompactionDelaysNeitherRetentionNorRelocation) {
  run_beside_slow_job({.compacts = true, .segment_ms = 1});
  EXPECT_EQ(world.counters().compactions, 1);
  EXPECT_LT(retained_bytes_max, 120'000);
  EXPECT_LT(grown_bytes_max, 1'300'000) << "3 MB were written";
}

TEST_P(CleanerJobs, ARemovedTopicOrANewPolicyEndsAThrottledCompaction) {
  world.cleaner_settings.bytes_per_second_max = 1000;
  for (const int topic : {1, 2}) {
    world.create(topic, {{.compacts = true, .compaction_lag_ms_max = 1}});
    fill(topic, 20, 1000);
    const std::int64_t change_at_ms = world.uptime_ms + 35'000;
    world.in_pauses = [&, has_changed = false](std::int64_t duration_ms) mutable {
      world.advance(duration_ms);
      if (world.uptime_ms < change_at_ms || std::exchange(has_changed, true)) return;
      if (topic == 1) world.policies[CleanedStore::topic_id(1)] = {};
      EXPECT_TRUE(topic == 1 || world.store->remove(world.id(2)).has_value());
    };
    world.clean(10);
    EXPECT_LT(world.uptime_ms, change_at_ms + 3000);
    EXPECT_TRUE(disk.list(kRelocatedDirectory).value().empty());
  }
  expect_contents(1, world.appended[1]);
}

TEST_P(CleanerJobs, AnOpenTransactionHoldsBackOnlyLittleOfItsPartition) {
  world.create(1, {{.retention = {.ms = 1000}}});
  world.stable_end = Offset{1};
  fill(1, 520, 30'000);
  world.clean(2000, 2);
  EXPECT_EQ(world.view(1).start, Offset{1});
  fill(1, 60, 30'000);
  world.high_watermark = Offset{578};
  world.clean(2000, 2);
  expect_contents(1, world.appended_from(1, 578));
}

TEST_P(CleanerJobs, AFewUncommittedRecordsDoNotPinALargeActiveFile) {
  MemoryFileSystem large;
  CleanedStore subject(large, GetParam());
  subject.commit_log_options.new_store.file_bytes = subject.segment_bytes = 1 << 30;
  ASSERT_TRUE(subject.open().has_value());
  subject.create(1, {{.retention = {.ms = 1000}}});
  for (int i = 0; i < 600; ++i) ASSERT_TRUE(subject.append(1, {{"k", std::string(30'000, 'v')}}));
  subject.append(1, {{"k", "uncommitted"}});
  subject.high_watermark = Offset{600};
  subject.clean(2000, 5);
  const DiskSpace space = large.space().value();
  EXPECT_LT(space.total_bytes - space.available_bytes, 10U << 20) << "the reserve and little else";
  EXPECT_EQ(subject.consume(1), subject.appended_from(1, 600));
}

using SharedFiles = CleanerJobs;
INSTANTIATE_TEST_SUITE_P(Layouts, SharedFiles, testing::Values(Layout::kCommitLog), layout_test_name);

TEST_P(SharedFiles, ASlowRelocationDoesNotDelayRetention) {
  run_beside_slow_job({.relocate_after_ms = 0});
  EXPECT_LT(retained_bytes_max, 120'000);
  EXPECT_LT(grown_bytes_max, 1'300'000) << "over 2 MB were written";
}

TEST_P(SharedFiles, AreNotPinnedByUnstableRecordsWhichCanStillBeTruncated) {
  world.create(kBusy, {{.retention = {.ms = 1000}}});
  world.create(kTrickle, {{.retention = {.ms = 1000}, .compacts = true, .dirty_ratio_min = 0, .segment_ms = 1}});
  world.unstable_topic = kTrickle;
  world.stable_end = Offset{0};
  interleave_and_expire();
  EXPECT_LE(used_bytes(), 4 * kLogFileBytes);
  expect_contents(kTrickle, world.appended[kTrickle]);
  ASSERT_TRUE(world.store->truncate(world.id(kTrickle), Offset{4}).has_value());
  world.settle();
  restart();
  world.appended[kTrickle].erase(world.appended[kTrickle].find(4), world.appended[kTrickle].end());
  expect_contents(kTrickle, world.appended[kTrickle]);
}

TEST_P(SharedFiles, AreNotPinnedByAFollowerWhoseLeaderDeletesNothing) {
  world.create(kBusy, {{.retention = {.ms = 1000}}});
  world.create(kTrickle, {{.retention = {.ms = 1000}}});
  world.followed.insert(CleanedStore::topic_id(kTrickle));
  interleave_and_expire();
  EXPECT_EQ(world.counters().relocated_bytes, 0) << "the leader may still do it";
  world.clean(5000, 3);
  EXPECT_LE(used_bytes(), 4 * kLogFileBytes);
  expect_contents(kTrickle, world.appended[kTrickle]);
}

}  // namespace cleaner_test
}  // namespace
}  // namespace braid::storage
