#include "broker/cluster/model/partition_table.h"

#include <gtest/gtest.h>

#include "broker/cluster/model/partition_image.h"
#include "broker/cluster/model/throttled_replicas.h"

namespace braid::broker::partition_table_test {
namespace {

PartitionTable::Pointer led_by(BrokerId leader) {
  return std::make_shared<const PartitionImage>(PartitionImage{{.leader = leader}});
}

TEST(PartitionTable, ChangingACopyLeavesTheOriginalAndReportsOnlyNewValues) {
  PartitionTable before;
  for (std::int32_t index = 0; index < 300; ++index) before.set(index, led_by(1));
  PartitionTable after = before;
  after.set(5, led_by(1));
  const std::vector<std::int32_t> changed{127, 128, 300, 1000};
  for (const std::int32_t index : changed) after.set(index, led_by(2));
  EXPECT_EQ(after.changed_since(before), changed);
  EXPECT_EQ(before.find(127)->leader, 1);
  EXPECT_EQ(after.find(127)->leader, 2);
  for (const std::int32_t index : {-1, 301, 600, 999, 1001, INT32_MAX}) EXPECT_EQ(after.find(index), nullptr) << index;
}

TEST(ThrottledReplicas, MatchesPairsOfPartitionAndBroker) {
  const ThrottledReplicas some("7:1, 0:2,:,99999999999999999999:1");
  EXPECT_TRUE(some.contains(7, 1) && some.contains(0, 2));
  EXPECT_FALSE(some.contains(1, 7) || some.contains(0, 1) || some.contains(0, 0));
  EXPECT_TRUE(ThrottledReplicas("*").contains(3, 4));
  EXPECT_FALSE(ThrottledReplicas("").contains(0, 0));
}

}  // namespace
}  // namespace braid::broker::partition_table_test
