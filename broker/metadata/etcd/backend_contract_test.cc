#include <gtest/gtest.h>
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/directories/placement/pending_replicas.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/test_metadata.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::backend_contract_test {

/// What users of MetadataLog may rely on, with either back end.
class MetadataBackendContract : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override { restart(); }
  void restart() {
    broker.reset();
    broker = std::make_unique<TestMetadata>(store, GetParam() == "etcd" ? &server : nullptr, TestMetadata::Options{});
    ASSERT_EQ(broker->start(), "");
  }
  /// The topic "t<number>", whose partitions are all on this broker.
  MetadataDecision large_topic(int number, std::size_t partition_count) const {
    TopicImage topic;
    topic.id = TestMetadata::topic_id(number);
    const auto count = static_cast<std::int32_t>(partition_count);
    PartitionChanges changes;
    for (std::int32_t index = 0; index < count && broker->metadata.clustered(); ++index)
      changes.set(topic, index, {.replicas = {1}, .isr = {1}, .leader = 1});
    return changes.records(records_of_topic(topic.id, std::string("t").append(std::to_string(number)), count, {}));
  }
  /// Commits the records, and returns the largest number of partitions that one turn of the lane opened or closed.
  std::size_t largest_step_of(const MetadataDecision& records) {
    const auto outcome = broker->submit(broker->metadata.commit([&] { return records; }));
    std::size_t largest = 0;
    while (!*outcome) {
      const std::size_t before = broker->registry.partition_count();
      broker->loop.context().run_one();
      const std::size_t after = broker->registry.partition_count();
      largest = std::max(largest, std::max(before, after) - std::min(before, after));
    }
    EXPECT_FALSE(broker->finish(outcome));
    return largest;
  }
  bool is_stored(int topic) const { return store.find(TestMetadata::topic_id(topic), storage::QueueId{0}).has_value(); }

  MemoryEtcdServer server;
  storage::MemoryStore store;
  std::unique_ptr<TestMetadata> broker;
};

INSTANTIATE_TEST_SUITE_P(Both, MetadataBackendContract, testing::Values("local", "etcd"),
                         [](const auto& each) { return each.param; });

TEST_P(MetadataBackendContract, ACommitIsVisibleOnReturnAndAfterARestart) {
  ASSERT_FALSE(broker->commit(broker->create_topic(1)));
  EXPECT_NE(broker->metadata.image()->find("t1"), nullptr);
  const auto records = broker->metadata.state().all_records();
  restart();
  EXPECT_EQ(broker->metadata.state().all_records(), records);
  EXPECT_TRUE(is_stored(1));
}

TEST_P(MetadataBackendContract, EachConcurrentDecisionSeesTheEarlierOnes) {
  std::vector<TestMetadata::Outcome> outcomes(50);
  for (auto& outcome : outcomes) outcome = broker->submit(broker->metadata.commit(broker->increment()));
  for (const auto& outcome : outcomes) EXPECT_FALSE(broker->finish(outcome));
  EXPECT_EQ(broker->counter(), 50);
}

TEST_P(MetadataBackendContract, ListenersRunAfterReplicasAreCreatedAndRemoved) {
  std::vector<bool> stored;
  broker->metadata.listen([&](const MetadataChange& change) {
    ASSERT_EQ(change.topics.size(), 1U);
    EXPECT_EQ(change.topics[0].after != nullptr, is_stored(1));
    stored.push_back(is_stored(1));
  });
  ASSERT_FALSE(broker->commit(broker->create_topic(1)));
  ASSERT_FALSE(broker->catch_up());
  ASSERT_FALSE(broker->commit([] { return MetadataDecision{record_of_removal(TestMetadata::topic_id(1))}; }));
  EXPECT_EQ(stored, (std::vector{true, false}));
}

TEST_P(MetadataBackendContract, AChangedDefaultReachesAllTopicsInSeveralTurnsBeforeItsCommitReturns) {
  constexpr int kTopicCount = kTopicsUpdatedPerTurnMax + 10;
  MetadataDecision topics;
  for (int number = 1; number <= kTopicCount; ++number)
    topics.push_back(records_of_topic(TestMetadata::topic_id(number), std::to_string(number), 1, {}).front());
  ASSERT_FALSE(broker->commit([&] { return topics; }));
  std::vector<std::size_t> events;  // the number of topics in a change, or 0 for other work on the lane
  broker->metadata.listen([&](const MetadataChange& change) {
    if (events.empty()) post_to(broker->lane.loop(), [&] { events.push_back(0); });
    events.push_back(change.topics.size());
  });
  ASSERT_FALSE(broker->commit(
      [] { return MetadataDecision{record_of_config(ConfigResource::kBroker, "", "message.max.bytes", "2000")}; }));
  EXPECT_EQ(events, (std::vector<std::size_t>{kTopicsUpdatedPerTurnMax, 0, 10}));
  const auto image = broker->metadata.image();
  EXPECT_EQ(std::ranges::count_if(image->by_id,
                                  [](const auto& topic) { return topic->settings->rules.batch_bytes_max == 2000; }),
            kTopicCount);
}

TEST_P(MetadataBackendContract, TheReplicasOfALargeTopicAreCreatedAndRemovedInShortTurns) {
  constexpr std::size_t kPartitions = 3 * PendingReplicas::kPerRoundMax + 1;
  const std::size_t others = broker->registry.partition_count();
  broker->metadata.listen([&](const MetadataChange& change) {
    EXPECT_TRUE(change.after.partition_count == 0 || change.after.partition_count == kPartitions);
  });
  EXPECT_EQ(largest_step_of(large_topic(1, kPartitions)), PendingReplicas::kPerRoundMax);
  EXPECT_EQ(broker->registry.partition_count(), others + kPartitions);
  EXPECT_EQ(largest_step_of({record_of_removal(TestMetadata::topic_id(1))}), PendingReplicas::kPerRoundMax);
  EXPECT_EQ(broker->registry.partition_count(), others);
}

TEST_P(MetadataBackendContract, ALargeSnapshotIsWrittenInSeveralTurnsAndUndoesNoChange) {
  constexpr std::size_t kGroups = 10'000;
  const auto group_config = [](std::size_t number, std::string_view value) {
    return record_of_config(ConfigResource::kGroup, std::to_string(number), "key", value);
  };
  MetadataDecision records;
  for (std::size_t number = 0; number < kGroups; ++number) records.push_back(group_config(number, "old"));
  ASSERT_FALSE(broker->commit([&] { return records; }));

  ASSERT_TRUE(broker->metadata.renew());
  const auto changed =
      broker->submit(broker->metadata.commit([&] { return MetadataDecision{group_config(9, "new")}; }));
  while (!*changed) {
    const storage::Offset before = broker->metadata.log().view().end;
    broker->loop.context().run_one();
    EXPECT_LT(broker->metadata.log().view().end.value - before.value, std::int64_t{kGroups});
  }
  EXPECT_FALSE(broker->finish(changed));
  restart();
  EXPECT_GT(broker->metadata.log().view().start.value, 0);
  EXPECT_EQ(broker->metadata.image()->resources.size(), kGroups);
  EXPECT_EQ(broker->metadata.image()->own_configs(ConfigResource::kGroup, "9")->at("key"), "new");
}

TEST_P(MetadataBackendContract, ADecisionMayBeLargerThanAnEtcdRequest) {
  MetadataDecision records;
  records.reserve(100);
  for (int i = 0; i < 100; ++i)
    records.push_back(record_of_config(ConfigResource::kGroup, std::to_string(i), "key", std::string(20'000, 'v')));
  ASSERT_FALSE(broker->commit([&] { return records; }));
  restart();
  EXPECT_EQ(broker->metadata.image()->resources.size(), 100U);
}

TEST_P(MetadataBackendContract, RewritingTheLocalRecordsLosesNothing) {
  ASSERT_FALSE(broker->commit(broker->create_topic(1)));
  ASSERT_TRUE(broker->metadata.renew());
  ASSERT_FALSE(broker->commit(broker->increment()));
  restart();
  EXPECT_GT(broker->metadata.log().view().start.value, 0);
  EXPECT_EQ(broker->counter(), 1);
  EXPECT_TRUE(is_stored(1));
}

}  // namespace braid::broker::backend_contract_test
