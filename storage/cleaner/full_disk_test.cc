// What the cleaner does and says on a disk that refuses records.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace full_disk_test {

constexpr std::int64_t kStartMs = 100'000;
constexpr std::int64_t kShortfallBytes = 1000;

TEST(FullDisk, CountsAsFullAfterTheLastRefusalWhileItIsNearlyFullAndThereIsWork) {
  const Survey survey;
  const std::map<LogPosition, std::int64_t> deadlines;
  for (const bool ends_for_lack_of_work : {false, true}) {
    DirectoryState state{.survey = survey, .deadlines = deadlines, .disk = {.eager = true}, .uptime_ms = kStartMs};
    state.has_refused = state.is_compacting = true;
    Plan plan = plan_cleaning(state, {});
    EXPECT_TRUE(plan.refuses);
    state.has_refused = false;
    state.uptime_ms += kReclaimingPauseMs;
    plan = plan_cleaning(state, plan.memory);
    EXPECT_EQ(plan.level, DiskLevel::kFull);
    EXPECT_FALSE(plan.refuses);
    (ends_for_lack_of_work ? state.is_compacting : state.disk.eager) = false;
    state.uptime_ms += kReclaimingPauseMs;
    plan = plan_cleaning(state, plan.memory);
    EXPECT_FALSE(plan.memory.refused_at_ms);
    EXPECT_EQ(plan.io_class, ends_for_lack_of_work ? IoClass::kHigh : IoClass::kBackground);
  }
}

TEST(FullDisk, LogsAShortfallWhenItIsNewChangedOrOld) {
  RepeatedWarning warning(kReclaimingPauseMs);
  EXPECT_TRUE(warning.admit(kShortfallBytes, 0));
  EXPECT_FALSE(warning.admit(kShortfallBytes, kReclaimingPauseMs));
  EXPECT_TRUE(warning.admit(kShortfallBytes / 2, kReclaimingPauseMs));
  EXPECT_TRUE(warning.admit(kShortfallBytes / 2, kReclaimingPauseMs + kShortfallLogIntervalMs));
}

/// Five topics take turns until a disk of 16 MiB refuses them.
class FiveTopics : public testing::Test {
 protected:
  void fill(const CleaningPolicy& policy) {
    world.commit_log_options = {};
    world.commit_log_options.new_store = small_store_options().new_store;
    world.commit_log_options.new_store.file_bytes = 1 << 20;
    ASSERT_TRUE(world.open().has_value());
    for (int topic = 0; topic < 5; ++topic) world.create(topic, policy);
    for (int batch = 0; append(batch % 5); ++batch) world.advance(10'000);
  }
  bool append(int topic) { return world.append(topic, {{"k", std::string(20'000, 'v')}}); }
  bool resumes() {
    for (int round = 0; round < 30; ++round) {
      world.clean(1000);
      if (append(1)) return true;
    }
    return false;
  }

  MemoryFileSystem disk{{.capacity_bytes = 16 << 20}};
  CleanedStore world{disk, Layout::kCommitLog};
};

TEST_F(FiveTopics, NothingIsRewrittenUntilATopicIsDeletedAndThenSpaceReturns) {
  fill({.retention = {.ms = 9'000'000}});  // the oldest records expire within their files' age, but not soon
  while (resumes()) continue;
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  EXPECT_GT(world.cleaner->status()->shortfall_bytes, 0);
  EXPECT_NE(world.messages.find("MiB more of the oldest records"), std::string::npos) << world.messages;

  ASSERT_TRUE(world.store->remove(world.id(0)).has_value());
  world.settle();
  EXPECT_TRUE(resumes()) << world.messages;
  world.clean(1000, 30);
  EXPECT_EQ(world.cleaner->status()->shortfall_bytes, 0);
  EXPECT_GT(disk.space().value().available_bytes, 1U << 19);
  for (int topic = 1; topic < 5; ++topic) EXPECT_EQ(world.consume(topic), world.appended[topic]);
}

}  // namespace full_disk_test
}  // namespace
}  // namespace braid::storage
