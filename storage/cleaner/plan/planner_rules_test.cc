// Single rules of the planner.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <vector>

#include "storage/cleaner/plan/planner.h"
#include "storage/testing/simulated_log.h"

namespace braid::storage {
namespace {
namespace planner_rules_test {

constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kFileBytes = 256 * kMiB;

TEST(Planner, LooksOnlyAtTheFilesThatHaveChanged) {
  std::int64_t now_ms = 1'700'000'000'000;
  SimulatedLog log(kFileBytes, now_ms);
  log.partitions = {{1, {.retention = {.ms = kHourMs}}, 64'000}, {2, {.retention = {.ms = 20 * kDayMs}}, 64'000}};
  for (int file = 0; file < 500; ++file) {
    log.append(log.partitions[0], kFileBytes / 4 * 3, now_ms);
    log.append(log.partitions[1], kFileBytes / 8, now_ms);
    log.append(log.partitions[1], kFileBytes / 8, now_ms);
  }
  log.partitions[0].start = log.partitions[0].boundary = 500;
  now_ms += 15 * kDayMs;
  Plan plan;
  const auto examined_files = [&] {
    const Survey survey = log.survey();
    const std::vector<FileUse> files = measure_files(survey, log.files);
    const std::map<LogPosition, std::int64_t> deadlines;
    plan = plan_cleaning({.survey = survey, .deadlines = deadlines, .files = files, .now_ms = ++now_ms}, plan.memory);
    return plan.examined_files;
  };
  EXPECT_EQ(examined_files(), 499) << "all are mostly dead, and wait for the rest to expire";
  EXPECT_EQ(examined_files(), 0);
  log.partitions[1].start = log.partitions[1].boundary = 1;
  EXPECT_EQ(examined_files(), 1);
  log.partitions[1].policy.retention.ms = -1;
  EXPECT_LT(examined_files(), 40) << "no more than one plan can move";
  EXPECT_FALSE(plan.boundaries.empty());
}

TEST(Planner, RewritesTheInternalTopicsForEachNewFileOnlyIfOtherRecordsFilledIt) {
  struct Case {
    std::int64_t internal_bytes;
    std::int64_t bytes_per_second;
    bool deletes_in_active_file;
    int rewrites;
  };
  constexpr std::int64_t kStartMs = 1'700'000'000'000;
  constexpr int kSeconds = 60;
  constexpr std::int64_t kPauseMs = 20'000;
  // In the last case, the second rewrite follows the one roll that erasure asks for.
  for (const Case& each : {Case{kMiB, kFileBytes, false, kSeconds}, Case{kFileBytes, kFileBytes, false, 8},
                           Case{kFileBytes, 0, false, 3}, Case{kFileBytes, 0, true, 4}}) {
    Plan plan;
    int rewrites = 0;
    for (int second = 0; second < kSeconds; ++second) {
      std::vector<FileUse> files(2);
      files[0].file.position = LogPosition{second * kFileBytes};
      files[0].file.bytes = kFileBytes;
      files[0].internal_bytes = each.internal_bytes;
      files[0].user_bytes = kFileBytes - each.internal_bytes;
      files[1].file.position = LogPosition{(second + 1) * kFileBytes};
      files[1].file.active = true;
      std::map<LogPosition, std::int64_t> deadlines{{files[0].file.position, kStartMs}};
      if (each.deletes_in_active_file && second == 0) deadlines[files[1].file.position] = kStartMs;
      const Survey survey;
      const std::int64_t uptime_ms = std::int64_t{1000} * second;
      plan = plan_cleaning({.survey = survey,
                            .deadlines = deadlines,
                            .files = files,
                            .appended = {second * each.bytes_per_second},
                            .now_ms = kStartMs + uptime_ms,
                            .uptime_ms = uptime_ms,
                            .retention_interval_ms = 2 * kPauseMs},
                           plan.memory);
      rewrites += plan.rewrites_internal_topics ? 1 : 0;
    }
    EXPECT_EQ(rewrites, each.rewrites) << each.internal_bytes << " bytes, " << each.bytes_per_second << " a second";
  }
}

TEST(Planner, RollsForADueReusedFileHoweverNewTheActiveFileIs) {
  constexpr std::int64_t kNowMs = 1'700'000'000'000;
  std::vector<FileUse> files(1);
  files[0].file.position = LogPosition{9 * kFileBytes};
  files[0].file.active = true;
  const std::vector<SpareFile> spares{{LogPosition{0}, true}};
  const auto rolls = [&](std::int64_t deadline_ms) {
    const std::map<LogPosition, std::int64_t> deadlines{{LogPosition{0}, deadline_ms}};
    const Survey survey;
    return plan_cleaning({.survey = survey,
                          .deadlines = deadlines,
                          .files = files,
                          .spares = spares,
                          .active_since_ms = kNowMs,
                          .now_ms = kNowMs},
                         {})
        .rolls;
  };
  EXPECT_FALSE(rolls(kNowMs + kHourMs));
  EXPECT_TRUE(rolls(kNowMs));
}

/// A file that only internal records keep, and the active file.
std::vector<FileUse> internally_pinned_file(std::int64_t number, std::int64_t internal_bytes) {
  std::vector<FileUse> files(2);
  files[0].file.position = LogPosition{number * kFileBytes};
  files[0].file.bytes = kFileBytes;
  files[0].internal_bytes = internal_bytes;
  files[1].file.position = LogPosition{(number + 1) * kFileBytes};
  files[1].file.active = true;
  return files;
}

struct RewriteScenario {
  bool is_freed = false;  // every third second, after which the next file is pinned
  bool refuses = false;
  std::int64_t client_bytes_per_second = 0;
};

int count_rewrites_in_100_seconds(const RewriteScenario& scenario) {
  Plan plan;
  int rewrites = 0;
  for (std::int64_t second = 0; second < 100; ++second) {
    const std::vector<FileUse> files = internally_pinned_file(scenario.is_freed ? second / 3 : 0, kMiB);
    const std::map<LogPosition, std::int64_t> deadlines;
    const Survey survey;
    plan = plan_cleaning({.survey = survey,
                          .deadlines = deadlines,
                          .files = files,
                          .appended = {.all = rewrites * kMiB + second * scenario.client_bytes_per_second},
                          .has_refused = scenario.refuses,
                          .now_ms = 1000 * second,
                          .uptime_ms = 1000 * second},
                         plan.memory);
    rewrites += plan.rewrites_internal_topics ? 1 : 0;
  }
  return rewrites;
}

TEST(Planner, PausesTheRewritesThatDoNotFreeTheirFileUnlessRecordsAreRefused) {
  EXPECT_EQ(count_rewrites_in_100_seconds({}), 8 + 3);
  EXPECT_EQ(count_rewrites_in_100_seconds({.is_freed = true, .client_bytes_per_second = kMiB}), 100);
  EXPECT_EQ(count_rewrites_in_100_seconds({.refuses = true}), 100);
}

// Otherwise an idle broker could rewrite its internal topics for ever.
TEST(Planner, DoesNotRewriteForFilesThatOnlyRewritesHaveFilled) {
  EXPECT_EQ(count_rewrites_in_100_seconds({.is_freed = true}), 2 * 3);  // the pinned file and the active one
  EXPECT_EQ(count_rewrites_in_100_seconds({.is_freed = true, .refuses = true}), 100);
  EXPECT_GT(count_rewrites_in_100_seconds({.is_freed = true, .client_bytes_per_second = kMiB / 10}), 20);
}

TEST(Planner, DoesNotRewriteForAFileThatOnlyAnImmovablePartitionKeeps) {
  constexpr std::int64_t kNowMs = 1'700'000'000'000;
  const auto rewrites = [](std::int64_t immovable_bytes, bool is_overdue) {
    std::vector<FileUse> files = internally_pinned_file(0, kMiB);
    files[0].immovable_bytes = immovable_bytes;
    std::map<LogPosition, std::int64_t> deadlines;
    if (is_overdue) deadlines[files[0].file.position] = kNowMs;
    const Survey survey;
    return plan_cleaning(
               {.survey = survey, .deadlines = deadlines, .files = files, .now_ms = kNowMs, .uptime_ms = kHourMs}, {})
        .rewrites_internal_topics;
  };
  for (const bool is_overdue : {false, true}) {
    EXPECT_TRUE(rewrites(0, is_overdue));
    EXPECT_FALSE(rewrites(kMiB, is_overdue));
  }
}

TEST(Planner, PlansTheSecondRewriteOfAnOverdueFileForTheEndOfThePause) {
  constexpr std::int64_t kNowMs = 1'700'000'000'000;
  constexpr std::int64_t kPauseMs = 20'000;
  const std::vector<FileUse> files = internally_pinned_file(0, kFileBytes);
  const std::map<LogPosition, std::int64_t> deadlines{{files[0].file.position, kNowMs - 60'000}};
  const Survey survey;
  const auto plan_after = [&](std::int64_t elapsed_ms, const PlannerMemory& memory) {
    return plan_cleaning({.survey = survey,
                          .deadlines = deadlines,
                          .files = files,
                          .now_ms = kNowMs + elapsed_ms,
                          .uptime_ms = kPauseMs + elapsed_ms,
                          .retention_interval_ms = 2 * kPauseMs},
                         memory);
  };
  const Plan first = plan_after(0, {});
  ASSERT_TRUE(first.rewrites_internal_topics);
  const Plan second = plan_after(1000, first.memory);
  EXPECT_FALSE(second.rewrites_internal_topics);
  EXPECT_EQ(second.next_plan_ms, kNowMs + kPauseMs);
  EXPECT_TRUE(plan_after(kPauseMs, second.memory).rewrites_internal_topics);
}

}  // namespace planner_rules_test
}  // namespace
}  // namespace braid::storage
