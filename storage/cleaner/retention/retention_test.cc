#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "storage/cleaner/deadlines/segment_deadlines.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/retention/deletion_log.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace retention_test {

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kTenYearsMs = kHourMs * 24 * 3650;

using TopicRetention = CleanedStoreTest;
INSTANTIATE_TEST_SUITE_P(Layouts, TopicRetention, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(TopicRetention, DeletesExactlyTheExpiredBatchesAndEmptiesAnIdlePartition) {
  world.create(1, {{.retention = {.ms = 300}}});
  world.create(2, std::nullopt);
  fill(2, 1, 10);
  fill(1, 100, 3000, 10);
  world.clean();
  expect_contents(1, world.appended_from(1, 70));
  world.clean(20);
  expect_contents(1, world.appended_from(1, 72));
  world.clean(1000);
  expect_contents(1, {});
  fill(1, 1, 10);
  expect_contents(1, world.appended_from(1, 100));
  expect_contents(2, world.appended[2]);
}

TEST_P(TopicRetention, NeverKeepsLessThanRetentionBytes) {
  world.create(1, CleaningPolicy{});
  fill(1, 100, 3000);
  const std::int64_t batch_bytes = world.view(1).size_bytes / 100;
  for (const auto& [limit, start] : {std::pair{60 * batch_bytes + 1, 39}, {50 * batch_bytes, 50}, {1, 99}, {0, 100}}) {
    world.policies[CleanedStore::topic_id(1)].retention.bytes = limit;
    restart();
    world.clean();
    expect_contents(1, world.appended_from(1, start));
  }
}

TEST_P(TopicRetention, SizeIsExactAfterDeleteRecordsInsideABatch) {
  world.create(1, CleaningPolicy{});
  for (int i = 0; i < 5; ++i) world.append(1, {{"a", "1"}, {"b", "2"}});
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{5}).has_value());
  world.clean(0, 2);
  expect_contents(1, world.appended_from(1, 5));
}

TEST_P(TopicRetention, StopsAtTheLastStableOffset) {
  world.create(1, {{.retention = {.ms = 1}}});
  fill(1, 10, 10);
  world.stable_end = Offset{4};
  world.clean(1000);
  expect_contents(1, world.appended_from(1, 4));
}

TEST_P(TopicRetention, FutureAndMissingTimestampsAgeFromWhenTheyWereFirstSeen) {
  for (const int topic : {1, 2}) world.create(topic, {{.retention = {.ms = 1000}}});
  world.append(1, {{"k", "v", world.wall_ms + kTenYearsMs}});
  world.append(2, {{"k", "v", -1}});
  world.clean();
  world.clean(900);
  for (const int topic : {1, 2}) expect_contents(topic, world.appended[topic]);
  restart();
  world.clean(200);
  for (const int topic : {1, 2}) expect_contents(topic, {});
}

TEST_P(TopicRetention, ASegmentWithFutureTimestampsIsShrunkAfterARestart) {
  world.create(1, CleaningPolicy{});
  CleaningPolicy& policy = world.policies[CleanedStore::topic_id(1)];
  policy.segment_ms = kHourMs;
  policy.relocate_after_ms = 0;
  for (int i = 0; i < 4; ++i) world.append(1, {{"k", "v", world.wall_ms + kTenYearsMs}});
  world.clean(1000, 3);
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{2}).has_value());
  world.settle();
  restart();
  world.clean(kHourMs / 2, 4);
  EXPECT_GT(world.counters().shrinking_written_bytes, 0);
  expect_contents(1, world.appended_from(1, 2));
}

TEST_P(TopicRetention, ClockJumpsWhileRunningDeleteNothing) {
  world.cleaner_settings.grace_ms = kHourMs;
  for (const int topic : {1, 2}) world.create(topic, {{.retention = {.ms = kHourMs}}});
  fill(1, 3, 10);
  world.wall_ms += kTenYearsMs;
  world.clean(1000);
  world.wall_ms -= 2 * kTenYearsMs;
  fill(2, 3, 10);
  world.clean(1000);
  for (const int topic : {1, 2}) expect_contents(topic, world.appended[topic]);
}

TEST_P(TopicRetention, AStartWithTheClockBehindDoesNotAgeRecords) {
  world.create(1, {{.retention = {.ms = 2 * kHourMs}}});
  fill(1, 3, 10);
  world.wall_ms -= 8 * kHourMs;
  restart();
  world.clean();
  world.wall_ms += 8 * kHourMs;
  world.clean(kHourMs);
  EXPECT_NE(world.messages.find("jumped forward by 28800 seconds"), std::string::npos) << world.messages;
  restart();
  world.clean();
  expect_contents(1, world.appended[1]);
  world.clean(2 * kHourMs);
  expect_contents(1, {});
}

TEST_P(TopicRetention, AClockJumpAcrossARestartStartsAGracePeriod) {
  world.cleaner_settings.grace_ms = kHourMs;
  world.create(1, {{.retention = {.ms = kHourMs}}});
  fill(1, 3, 10);
  world.wall_ms += kTenYearsMs;
  for (int i = 0; i < 2; ++i) {
    restart();
    world.clean(kHourMs / 3);
    expect_contents(1, world.appended[1]);
  }
  EXPECT_NE(world.messages.find("topic t1 will lose records"), std::string::npos) << world.messages;
  world.clean(kHourMs / 3);
  expect_contents(1, {});
}

TEST_P(TopicRetention, AGracePeriodDoesNotReportFreeingAFullDiskAsALoss) {
  world.cleaner_settings.grace_ms = kHourMs;
  for (const int topic : {1, 2}) {
    world.create(topic, {{.retention = {.bytes = 0}}});
    fill(topic, 3, 10);
  }
  world.frees_full_disk.insert(CleanedStore::topic_id(2));
  ASSERT_TRUE(remove_tree(disk, std::string(kCleanerStatePath)).has_value());
  restart();
  world.clean();
  EXPECT_NE(world.messages.find("topic t1 will lose records"), std::string::npos) << world.messages;
  EXPECT_EQ(world.messages.find("topic t2 will lose records"), std::string::npos) << world.messages;
}

TEST_P(TopicRetention, AnUpgradeHoldsExistingTopicsUntilTheOperatorEndsIt) {
  world.cleaner_settings.grace_ms = kHourMs;
  world.create(1, {{.retention = {.bytes = 0}}});
  world.create(2, {{.compacts = true, .segment_ms = 1}});
  world.create(3, CleaningPolicy{});
  for (const int topic : {1, 2, 3}) fill(topic, 20, 10);
  ASSERT_TRUE(remove_tree(disk, std::string(kCleanerStatePath)).has_value());
  restart();
  world.create(4, {{.retention = {.bytes = 0}}});
  world.clean(1000);  // the first tick saves which topics are held
  fill(4, 3, 10);
  restart();
  world.clean(1000);
  for (const int topic : {1, 2, 3}) {
    expect_contents(topic, world.appended[topic]);
    EXPECT_EQ(world.messages.find("topic t" + std::to_string(topic)) != std::string::npos, topic != 3);
  }
  expect_contents(4, {});
  world.cleaner_settings.grace_ms = 0;
  world.clean();
  expect_contents(1, {});
  expect_contents(2, world.latest(2, true));
}

TEST_P(TopicRetention, LogsDeletionsWithOffsetsAndReasonAndMergesThoseOfAMinute) {
  world.create(1, {{.retention = {.ms = 300}}});
  world.create(2, {{.retention = {.bytes = 1}}});
  fill(2, 5, 10);
  world.clean();
  fill(1, 10, 10, 10);
  world.clean(250);
  EXPECT_EQ(world.notices,
            "retention deleted 320 bytes of topic t2 because of retention.bytes=1: offsets 0 to 3 of partition 0\n"
            "retention deleted 400 bytes of topic t1 because of retention.ms=300: offsets 0 to 4 of partition 0\n");
  world.notices.clear();
  world.clean(20, 3);
  EXPECT_EQ(world.notices, "");
  world.clean(60'000);
  EXPECT_EQ(world.notices,
            "retention deleted 400 bytes of topic t1 because of retention.ms=300: offsets 5 to 9 of partition 0\n");
  EXPECT_EQ(world.messages, "");
}

TEST_P(TopicRetention, WarnsOfRecordsThatHadExpiredWhenTheyArrived) {
  for (const int topic : {1, 2}) world.create(topic, {{.retention = {.ms = 24 * kHourMs}}});
  world.clean();
  world.append(1, {{"k", "backfill", world.wall_ms - 48 * kHourMs}});
  world.append(2, {{"k", "late", world.wall_ms - 23 * kHourMs}});
  world.clean(3 * kHourMs);
  EXPECT_NE(world.messages.find("topic t1 because of retention.ms=86400000: offsets 0 to 0 of partition 0. Some of "
                                "these records had already expired when they arrived"),
            std::string::npos)
      << world.messages;
  EXPECT_EQ(world.messages.find("topic t2"), std::string::npos) << world.messages;
  EXPECT_NE(world.notices.find("topic t2"), std::string::npos) << world.notices;
}

TEST(DeletionLog, BoundsItsLinesAndStarvesNoTopic) {
  DeletionLog log;
  std::set<std::string> lines;
  for (std::int64_t minute = 0; minute < 4; ++minute) {
    for (int topic = 0; topic < 100; ++topic) {
      SurveyedPartition partition{.topic_name = "t" + std::to_string(topic), .policy = {.retention = {.ms = 1}}};
      partition.entry.start = Offset{minute + 1};
      for (int queue = 0; queue < 40; ++queue) {
        partition.entry.key.queue = QueueId{queue};
        log.note(partition, Offset{minute}, 1, {.time = true});
      }
    }
    const std::vector<DeletionLog::Line> taken = log.take_lines(minute * kDeletionLogIntervalMs);
    EXPECT_EQ(taken.size(), kLoggedTopicsPerIntervalMax);
    EXPECT_TRUE(log.take_lines(minute * kDeletionLogIntervalMs + 1).empty());
    for (const DeletionLog::Line& line : taken) {
      EXPECT_TRUE(line.text.ends_with("of partition 7, and more in 32 partitions")) << line.text;
      if (line.text.find(": offsets 0 to") != std::string::npos) lines.insert(line.text);
    }
  }
  EXPECT_EQ(lines.size(), 100U);
}

TEST(DeletionLog, MentionsLocalLimitsOnlyForTopicsThatHaveThem) {
  DeletionLog log;
  SurveyedPartition partition{.topic_name = "scheduled", .policy = {.retention = {.ms = 7}}};
  partition.entry.start = Offset{3};
  partition.retained_from = Offset{3};
  log.note(partition, Offset{0}, 90, {.time = true});
  partition.topic_name = "tiered";
  partition.has_local_limits = true;
  log.note(partition, Offset{0}, 90, {.time = true});
  const std::vector<DeletionLog::Line> lines = log.take_lines(0);
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].text,
            "retention deleted 90 bytes of topic scheduled because of retention.ms=7: offsets 0 to 2 of partition 0");
  EXPECT_EQ(lines[1].text,
            "retention deleted 90 bytes of topic tiered because of retention.ms=7 (for a tiered topic, these are its "
            "local limits): offsets 0 to 2 of partition 0");
}

TEST(DeletionLog, NamesAFullDiskInsteadOfTheSizeLimitThatFreesIt) {
  DeletionLog log;
  SurveyedPartition partition{.topic_name = "full",
                              .has_local_limits = true,
                              .frees_full_disk = true,
                              .policy = {.retention = {.ms = 7, .bytes = 0}}};
  partition.entry.start = Offset{3};
  log.note(partition, Offset{0}, 90, {.size = true});
  partition.topic_name = "both";
  log.note(partition, Offset{0}, 90, {.time = true, .size = true});
  const std::vector<DeletionLog::Line> lines = log.take_lines(0);
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].text,
            "retention deleted 90 bytes of topic full because of a nearly full disk (the bucket keeps the records): "
            "offsets 0 to 2 of partition 0");
  EXPECT_EQ(lines[1].text,
            "retention deleted 90 bytes of topic both because of retention.ms=7 (for a tiered topic, these are its "
            "local limits) and a nearly full disk (the bucket keeps the records): offsets 0 to 2 of partition 0");
}

TEST(DeletionLog, NamesTheLimitsOfARemoteDeletion) {
  DeletionLog log;
  log.note_remote("size", QueueId{0}, {Offset{0}, Offset{3}}, -1, 100);
  log.note_remote("both", QueueId{1}, {Offset{3}, Offset{5}}, 7, 100);
  log.note_remote("both", QueueId{1}, {Offset{5}, Offset{9}}, 7, 100);
  const std::vector<DeletionLog::Line> lines = log.take_lines(0);
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].text,
            "retention deleted remote records of topic size because of retention.bytes=100: offsets 0 to 2 of "
            "partition 0");
  EXPECT_EQ(lines[1].text,
            "retention deleted remote records of topic both because of retention.ms=7 or retention.bytes=100: offsets "
            "3 to 8 of partition 1");
}

TEST_P(TopicRetention, DeletedRecordsThatCannotBeErasedAreOverdue) {
  world.create(1, {{.relocate_after_ms = 0, .segment_ms = kHourMs}});
  fill(1, 10, 1000);
  world.clean(0, 2);
  const std::int64_t batch_bytes = world.view(1).size_bytes / 10;
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{3}).has_value());
  world.clean();
  disk.set_capacity(static_cast<std::uint64_t>(used_bytes()) + (1U << 20));
  world.clean(kHourMs);
  EXPECT_EQ(world.cleaner->status()->overdue_segment_bytes, 0);
  world.clean(1);
  EXPECT_EQ(world.cleaner->status()->overdue_segment_bytes, 3 * batch_bytes);
  EXPECT_NE(world.messages.find("t1-0 stay on the disk longer than segment.ms"), std::string::npos) << world.messages;
  disk.set_capacity(std::uint64_t{1} << 30);
  world.clean(1, 2);
  EXPECT_EQ(world.cleaner->status()->overdue_segment_bytes, 0);
  expect_contents(1, world.appended_from(1, 3));
}

TEST(SegmentBudget, KeepsFilesAndCatalogEntriesSmallAtFourThousandPartitions) {
  const SegmentBudget budget{.check_interval_ms = 300'000, .partitions = 4000};
  const CleaningPolicy policy{.retention = {.ms = kHourMs * 24 * 28}, .segment_ms = kHourMs};
  EXPECT_EQ(budget.for_relocation(policy).span_ms, INT64_MAX);
  MemoryFileSystem disk;
  RelocatedFiles files(disk);
  RelocationEntry entry;
  RelocatedWriter writer(files, entry, INT32_MAX, 0, budget.for_shrinking(policy));
  protocol::Compressor compressor;
  for (std::int64_t offset = 0; offset < std::int64_t{2} * 24 * 28; ++offset) {
    const protocol::NewRecord record{.timestamp = offset * kHourMs / 2};
    Bytes batch = protocol::build_batch({}, {&record, 1}, compressor, INT32_MAX).value();
    protocol::Writer(MutableBytes(batch).first(8)).i64(offset);
    ASSERT_TRUE(writer.append(batch).has_value());
  }
  entry.segments = writer.finish().value();
  EXPECT_EQ(entry.segments.front().info.timestamp_max, kHourMs);
  EXPECT_LE(entry.segments.size(), 16U);
  EXPECT_LT(encode_relocation_batch(entry, {}).value().size(), 1400U);
}

TEST(SegmentBudget, BoundsABackfillThatFollowsARecentRecord) {
  const SegmentBudget budget{.check_interval_ms = 300'000, .partitions = 4000};
  MemoryFileSystem disk;
  RelocatedFiles files(disk);
  const RelocationEntry entry{.boundary = Offset{1},
                              .segments = {{.info = {.base = Offset{0},
                                                     .end = Offset{1},
                                                     .bytes = kRelocatedSegmentBytesMin,
                                                     .first_timestamp = 2000 * kHourMs}}}};
  RelocatedWriter writer(files, entry, INT32_MAX, 0,
                         budget.for_relocation({.retention = {.ms = 4 * kHourMs}, .segment_ms = kHourMs}));
  protocol::Compressor compressor;
  for (std::int64_t offset = 1; offset < 1000; ++offset) {
    const protocol::NewRecord record{.timestamp = offset * kHourMs};
    Bytes batch = protocol::build_batch({}, {&record, 1}, compressor, INT32_MAX).value();
    protocol::Writer(MutableBytes(batch).first(8)).i64(offset);
    ASSERT_TRUE(writer.append(batch).has_value());
  }
  EXPECT_LE(writer.finish().value().size(), 16U);
}

}  // namespace retention_test
}  // namespace
}  // namespace braid::storage
