// The cleaner's rules for a directory with more partitions than it can visit on the disk.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage::many_partitions_test {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kHourMs = 60 * kMinuteMs;
constexpr std::int32_t kPartitions = std::int32_t{kManyPartitions} + 100;

/// Topic 1 has many partitions. Topic 2 has one.
class ManyPartitions : public testing::Test {
 protected:
  void SetUp() override {
    world_.commit_log_options = {.new_store = small_store_options().new_store, .bounds = {}};
    world_.commit_log_options.new_store.file_bytes = 64 << 20;
    world_.commit_log_options.tail_bytes = 1 << 20;
    world_.cleaner_settings.retention_interval_ms = kMinuteMs;
    ASSERT_TRUE(world_.open().has_value());
  }
  void create(const CleaningPolicy& policy) {
    world_.create(1, policy);
    world_.create(2, policy);
    ids_.push_back(world_.id(1));
    for (std::int32_t queue = 1; queue < kPartitions; ++queue) {
      ids_.push_back(world_.store->create({CleanedStore::topic_id(1), "t1", QueueId{queue}, Offset{0}})->partition);
      if (queue % 500 == 0) world_.settle();
    }
  }
  void write_to_all() {
    const Bytes batch = make_batch({.body_bytes = 20, .timestamp_max = world_.wall_ms});
    for (const PartitionId id : ids_) {
      if (id.value % 500 == 0) world_.settle();
      auto room = world_.store->reserve(world_.store->entry_bytes(batch.size()), Purpose::kProduce);
      ASSERT_TRUE(room.has_value());
      world_.store->append(id, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = world_.wall_now()}, *room);
    }
    world_.settle();
  }
  std::int64_t start() const { return world_.store->view(ids_.back()).start.value; }

  MemoryFileSystem disk_;
  CleanedStore world_{disk_, Layout::kCommitLog};
  std::vector<PartitionId> ids_;
};

TEST_F(ManyPartitions, RetentionDeletesWholeSpansWithoutReading) {
  create({.retention_ms = 10 * kMinuteMs});
  world_.clean();
  write_to_all();
  world_.clean(8 * kMinuteMs);
  write_to_all();
  const std::uint64_t reads = disk_.calls(Operation::kRead);
  world_.clean(8 * kMinuteMs);
  EXPECT_EQ(start(), 0) << "the second record has not expired";
  world_.clean(8 * kMinuteMs);
  EXPECT_EQ(start(), 2);
  EXPECT_LT(disk_.calls(Operation::kRead) - reads, 20U);
}

TEST_F(ManyPartitions, AFileThatStaysOpenDelaysRetentionByASixteenthOfSegmentMsAtMost) {
  create({.retention_ms = kHourMs, .segment_ms = 2 * kHourMs});
  world_.clean();
  for (int round = 0; round < 3; ++round) {
    write_to_all();
    world_.clean(45 * kMinuteMs);
  }
  EXPECT_EQ(start(), 2);
}

TEST_F(ManyPartitions, ScatteredRecordsStayInTheLogOnlyWhileThatManyAreWritten) {
  create({.relocates_scattered = true});
  const auto write_scattered = [&] {
    for (int i = 0; i < 1500; ++i) ASSERT_TRUE(world_.append(1 + i % 2, {{"k", std::string(500, 'v')}}));
    world_.clean(kMinuteMs, 2);
  };
  write_scattered();
  EXPECT_FALSE(world_.cleaner->status()->is_scatter_suspended) << "partitions without records do not count";
  const std::int64_t relocated_bytes = world_.counters().relocated_bytes;
  EXPECT_GT(relocated_bytes, 0);

  write_to_all();
  write_scattered();
  EXPECT_TRUE(world_.cleaner->status()->is_scatter_suspended);
  EXPECT_EQ(world_.counters().relocated_bytes, relocated_bytes);
  EXPECT_EQ(world_.cleaner->status()->backlog_bytes, 0) << "the alert would not go away";
}

TEST_F(ManyPartitions, UnwrittenPartitionsShareAnEntryOfTheSurvey) {
  create({});
  ASSERT_TRUE(world_.append(2, {{"k", "v"}}));
  StoreAccess access(*world_.store, world_, world_);
  const Survey survey = access.survey({}, {}).value();
  std::map<std::string, std::int64_t> counts;
  for (const SurveyedPartition& partition : survey) counts[partition.topic_name] += partition.represented;
  EXPECT_EQ(survey.size(), 3U);
  EXPECT_EQ(counts, (std::map<std::string, std::int64_t>{{"t1", kPartitions}, {"t2", 1}}));
}

}  // namespace
}  // namespace braid::storage::many_partitions_test
