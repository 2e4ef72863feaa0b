#include "broker/directories/placement/placement_rules.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

namespace braid::broker::placement_rules_test {
namespace {

const protocol::Uuid kTopic = protocol::uuid_from_halves(1, 2);

/// A count of 0 stands for a topic that does not exist.
std::vector<PartitionName> changed(std::int32_t count_before, std::int32_t count_after) {
  const auto topic = [](std::int32_t count) -> MetadataImage::TopicPointer {
    if (count == 0) return nullptr;
    auto made = std::make_shared<TopicImage>();
    made->id = kTopic;
    made->partition_count = count;
    return made;
  };
  const MetadataImage image;
  const TopicChange change{topic(count_before), topic(count_after)};
  return changed_partitions({image, image, {&change, 1}});
}

TEST(PlacementRules, AChangeNamesOnlyThePartitionsThatItAddsOrDeletes) {
  using Names = std::vector<PartitionName>;
  EXPECT_EQ(changed(0, 2), (Names{{kTopic, 0}, {kTopic, 1}}));
  EXPECT_EQ(changed(2, 3), (Names{{kTopic, 2}}));
  EXPECT_EQ(changed(1, 0), (Names{{kTopic, 0}}));
  EXPECT_EQ(changed(2, 2), Names{});
}

TEST(PlacementRules, ACordonedDirectoryComesAfterAFullOneAndThatAfterABusyOne) {
  const DirectoryLoad idle;
  const DirectoryLoad busy{.partition_count = 1000};
  const DirectoryLoad cordoned{.is_cordoned = true};
  const DirectoryLoad full{.is_full = true};
  EXPECT_TRUE(idle < busy);
  EXPECT_TRUE(busy < full);
  EXPECT_TRUE(full < cordoned);
}

TEST(PlacementRules, ADirectoryWithEarlierRecordsOfThePartitionComesLast) {
  const DirectoryLoad worst{.is_cordoned = true, .is_full = true, .partition_count = 1000};
  EXPECT_TRUE(worst < DirectoryLoad{.holds_earlier_records = true});
}

TEST(PlacementRules, ARecordedReplicaIsCreatedAgainOnlyIfItIsGivenUpOrAnotherBrokerLeads) {
  using enum ReplicaAction;
  const struct {
    const char* name;
    ReplicaFacts facts;
    ReplicaAction action;
  } cases[] = {
      {"new", {}, kCreate},
      {"stored", {.is_recorded = true, .directory_is_online = true, .is_stored = true}, kOpen},
      {"contested",
       {.is_contested = true, .is_recorded = true, .directory_is_online = true, .is_stored = true},
       kStayOffline},
      {"offline", {.is_recorded = true, .has_other_leader = true}, kStayOffline},
      {"missing", {.is_recorded = true, .directory_is_online = true}, kStayOffline},
      {"missing follower", {.is_recorded = true, .directory_is_online = true, .has_other_leader = true}, kCreateAgain},
      {"given up", {.is_recorded = true, .directory_is_lost = true}, kCreateAgain},
      {"declared lost", {.is_recorded = true, .directory_is_online = true, .is_declared_lost = true}, kCreateAgain},
      {"declared lost, but only offline", {.is_recorded = true, .is_declared_lost = true}, kStayOffline},
  };
  for (const auto& each : cases) EXPECT_EQ(plan_replica(each.facts), each.action) << each.name;
}

TEST(PlacementRules, KeysBecomeSortedAndDistinct) {
  std::vector<PartitionName> keys{{kTopic, 2}, {kTopic, 0}, {kTopic, 2}};
  make_distinct(keys);
  EXPECT_EQ(keys, (std::vector<PartitionName>{{kTopic, 0}, {kTopic, 2}}));
}

TEST(PlacementRules, TwoStartsFromOneBackupIssueDifferentProducerIds) {
  constexpr protocol::WallTime kNow{1'800'000'000'000};
  const std::int64_t first = first_producer_id_of_run(3000, kNow, 7);
  EXPECT_GT(first_producer_id_of_run(3000, {kNow.milliseconds + 1}, 0), first + 1000);
  EXPECT_LT(first, std::int64_t{1} << 53);
  EXPECT_EQ(first_producer_id_of_run(3000, {0}, 7), 3008) << "the clock is not set";
  EXPECT_GT(first_producer_id_of_run(2 * first, kNow, 0), 2 * first);
}

TEST(PlacementRules, TheEpochAfterALossCountsSecondsWithinItsBounds) {
  EXPECT_EQ(epoch_after_loss({1'677'836'800'000}).value, 100'000'000);
  EXPECT_EQ(epoch_after_loss({0}).value, 1 << 20);
  EXPECT_EQ(epoch_after_loss({9'000'000'000'000}).value, 2'000'000'000);
}

}  // namespace
}  // namespace braid::broker::placement_rules_test
