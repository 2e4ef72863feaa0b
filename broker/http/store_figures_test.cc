// What a page of metrics is told of the store, the groups and the metadata log of a node in memory.
#include "broker/http/store_figures.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <string>
#include <vector>

#include "broker/http/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_commits.h"
#include "broker/testing/test_groups.h"

namespace braid::broker::store_figures_test {
namespace {

/// Calls `turn` after each job of the lane.
template <class Turn>
MetricsSnapshot gathered(TestNode& node, MetricsDetail detail, Turn turn) {
  const auto snapshot = std::make_shared<MetricsSnapshot>();
  snapshot->detail = detail;
  bool done = false;
  boost::asio::co_spawn(node.node().lane.loop(), add_store_figures(node.node(), snapshot),
                        [&](const std::exception_ptr&) { done = true; });
  node.run_until([&] {
    turn(*snapshot);
    return done;
  });
  return *snapshot;
}

MetricsSnapshot gathered(TestNode& node, MetricsDetail detail = MetricsDetail::kPartitions) {
  return gathered(node, detail, [](const MetricsSnapshot&) {});
}

void store(TestNode& node, std::int32_t partition, int records) {
  for (int i = 0; i < records; ++i)
    ASSERT_EQ(produce(node, batch_of_values({"v"}), {.partition = partition}).error, ErrorCode::kNone);
}

TEST(StoreFigures, LagIsWhatAGroupHasNotCommitted) {
  GroupNode node;
  node.find_coordinator();
  create_topic(node, "t", 3);
  store(node, 0, 5);
  store(node, 1, 7);
  commit(node, 2);
  commit(node, 7, {.partition = 1});
  commit(node, 99, {.partition = 2});
  const MetricsSnapshot told = gathered(node);
  EXPECT_EQ(told.group_count, 1U);
  EXPECT_EQ(told.committed_offsets, 3U);
  ASSERT_EQ(told.group_topics.size(), 1U);
  EXPECT_EQ(told.groups[told.group_topics[0].group].name, "g");
  EXPECT_EQ(told.group_topics[0].topic, "t");
  EXPECT_EQ(told.group_topics[0].lag.total(), 3);
  EXPECT_EQ(told.group_topics[0].lag.unknown_partitions, 1);
  ASSERT_EQ(told.group_offsets.size(), 3U);
  const std::vector<std::int64_t> offsets = {2, 7, 99};
  const std::vector<std::optional<std::int64_t>> lags = {3, 0, std::nullopt};
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(told.group_offsets[i].partition, static_cast<std::int32_t>(i));
    EXPECT_EQ(told.group_offsets[i].offset, offsets[i]) << i;
    EXPECT_EQ(told.group_offsets[i].lag, lags[i]) << i;
  }
  EXPECT_TRUE(gathered(node, MetricsDetail::kTopics).group_offsets.empty());
  const MetricsSnapshot least = gathered(node, MetricsDetail::kBroker);
  EXPECT_EQ(least.group_count, 1U);
  EXPECT_TRUE(least.groups.empty());
}

TEST(StoreFigures, GroupsAreToldOfWithTheirMembersWhetherOrNotTheyHaveOffsets) {
  GroupNode node;
  node.find_coordinator();
  create_topic(node, "t");
  commit(node, 1, {.group = "only offsets"});
  sync(node, join_fully(node));
  const MetricsSnapshot told = gathered(node);
  std::vector<std::pair<std::string, std::size_t>> groups;
  for (const GroupFigures& group : told.groups) groups.emplace_back(group.name, group.members);
  std::ranges::sort(groups);
  EXPECT_EQ(groups, (std::vector<std::pair<std::string, std::size_t>>{{"g", 1}, {"only offsets", 0}}));
  EXPECT_EQ(told.group_count, 2U);
}

TEST(StoreFigures, OffsetsThatAreStillLoadedAreNoLag) {
  NarrowStore store;
  {
    GroupNode node(kQuick, &store);
    node.find_coordinator();
    create_topic(node, "t");
    commit(node, 0);
  }
  GroupNode node(kQuick, &store);
  store.read_failure = storage::StorageErrc::not_yet;
  EXPECT_EQ(gathered(node).committed_offsets, 0U);
  store.read_failure = std::nullopt;
  node.wait_until_loaded();
  EXPECT_EQ(gathered(node).committed_offsets, 1U);
}

TEST(StoreFigures, OfManyPartitionsAndOffsetsLetTheLaneGoOn) {
  constexpr std::int32_t kPartitions = 5'000;
  constexpr int kTopics = 30;
  constexpr std::int32_t kCommitted = 100;  // of each topic
  GroupNode node;
  node.find_coordinator();
  create_topic(node, "wide", kPartitions);
  for (int topic = 0; topic < kTopics; ++topic) {
    const std::string name = "t" + std::to_string(topic);
    create_topic(node, name, kCommitted);
    for (std::int32_t i = 0; i < kCommitted; ++i)
      ASSERT_EQ(commit(node, 1, {.topic = name, .partition = i}), ErrorCode::kNone);
  }
  std::size_t before = 0;
  std::size_t most = 0;
  const MetricsSnapshot told = gathered(node, MetricsDetail::kPartitions, [&](const MetricsSnapshot& so_far) {
    const std::size_t looked_at = so_far.partition_count + so_far.group_offsets.size();
    most = std::max(most, looked_at - before);
    before = looked_at;
  });
  EXPECT_GE(told.partition_count, std::size_t{kPartitions + kTopics * kCommitted});
  EXPECT_EQ(told.group_offsets.size(), std::size_t{kTopics * kCommitted});
  EXPECT_LE(most, kFiguresAtOnceMax + kCommitted) << "in one turn";
}

TEST(StoreFigures, AGroupWithManyTopicsOrOneWideTopicLetsTheLaneGoOn) {
  constexpr int kTopics = 600;  // more than ConsumedTopics copies at once
  constexpr std::int32_t kPartitions = 1'500;
  GroupNode node;
  node.find_coordinator();
  create_topic(node, "wide", kPartitions);
  for (std::int32_t i = 0; i < kPartitions; ++i) commit(node, 1, {.topic = "wide", .partition = i});  // beyond the end
  for (int topic = 0; topic < kTopics; ++topic) {
    const std::string name = "t" + std::to_string(topic);
    create_topic(node, name);
    ASSERT_EQ(commit(node, 0, {.topic = name}), ErrorCode::kNone);
  }
  std::int64_t before = 0;
  std::int64_t most = 0;
  const MetricsSnapshot told = gathered(node, MetricsDetail::kTopics, [&](const MetricsSnapshot& so_far) {
    if (so_far.group_topics.empty()) return;
    const std::int64_t unknown = so_far.group_topics.back().lag.unknown_partitions;
    most = std::max(most, unknown - std::exchange(before, unknown));
  });
  ASSERT_EQ(told.group_topics.size(), kTopics + 1U);
  EXPECT_TRUE(std::ranges::is_sorted(told.group_topics, {}, &GroupTopicFigures::topic));
  EXPECT_EQ(before, kPartitions);
  EXPECT_LE(most, std::int64_t{kFiguresAtOnceMax}) << "in one turn";
}

TEST(StoreFigures, ASummaryRanksTopicsByTheirTrafficSinceEarlierOnes) {
  TestNode node;
  create_topic(node, "quiet");
  create_topic(node, "t");
  store(node, 0, 8);
  const auto recent_bytes = [&](float decay) {
    const auto snapshot = std::make_shared<MetricsSnapshot>();
    snapshot->detail = MetricsDetail::kSummary;
    snapshot->activity_decay = decay;
    bool done = false;
    spawn(node.node().lane.loop(), add_store_figures(node.node(), snapshot), [&] { done = true; });
    node.run_until([&] { return done; });
    EXPECT_EQ(snapshot->topics.size(), 1U);
    return snapshot->topics.at(0).recent_bytes;
  };
  const float first = recent_bytes(1);
  EXPECT_GT(first, 0);
  store(node, 0, 2);
  EXPECT_FLOAT_EQ(recent_bytes(0.5F), first / 2 + first / 4);
}

TEST(StoreFigures, TellOfTheMetadataLogAsAQuorumOfOne) {
  TestNode node;
  const MetricsSnapshot before = gathered(node);
  create_topic(node, "t");
  const MetricsSnapshot after = gathered(node);
  EXPECT_GT(after.quorum.end, before.quorum.end);
  EXPECT_EQ(after.quorum.high_watermark, after.quorum.end);
  EXPECT_EQ(after.growing.metadata_end, after.quorum.end);
}

}  // namespace
}  // namespace braid::broker::store_figures_test
