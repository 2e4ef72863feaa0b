#include "broker/cluster/controller/placement.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

namespace braid::broker::placement_test {
namespace {

/// Broker i is in the rack that letter i names.
ClusterImage cluster_of(std::string_view racks) {
  ClusterImage cluster;
  for (const char rack : racks) {
    const auto id = static_cast<BrokerId>(cluster.brokers.size());
    cluster.brokers[id] = {.id = id, .status = {.alive = true}, .rack = std::string(1, rack)};
  }
  return cluster;
}

TEST(ReplicaPlacer, UsesAsManyRacksAsPossible) {
  for (const std::string_view racks : {"a", "aaa", "aab", "aaaabc", "aabbcc", "abcde"}) {
    const ClusterImage cluster = cluster_of(racks);
    ReplicaPlacer placer(cluster, 0);
    for (std::size_t i = 0; i < 100; ++i) {
      const std::size_t count = 1 + i / 7 % racks.size();
      const BrokerIds replicas = placer.place(count);
      std::set<char> used;
      for (const BrokerId id : replicas) used.insert(racks[static_cast<std::size_t>(id)]);
      EXPECT_EQ(std::set(replicas.begin(), replicas.end()).size(), count) << racks;
      EXPECT_EQ(used.size(), std::min(count, std::set(racks.begin(), racks.end()).size())) << racks;
    }
  }
}

void expect_balance(std::string_view racks, std::size_t count, std::size_t partitions_per_topic) {
  SCOPED_TRACE(testing::Message() << racks << " " << count << " " << partitions_per_topic);
  constexpr int kLeadersPerBroker = 60;
  const ClusterImage cluster = cluster_of(racks);
  std::map<BrokerId, int> leaders;
  std::map<BrokerId, int> followers;
  std::map<BrokerId, std::map<BrokerId, int>> successors;
  for (std::size_t placed = 0; placed < racks.size() * kLeadersPerBroker; placed += partitions_per_topic) {
    ReplicaPlacer placer(cluster, placed);
    for (std::size_t i = 0; i < partitions_per_topic; ++i) {
      const BrokerIds replicas = placer.place(count);
      ++leaders[replicas[0]];
      ++successors[replicas[0]][replicas[1]];
      for (std::size_t rank = 1; rank < count; ++rank) ++followers[replicas[rank]];
    }
  }
  for (const BrokerId id : cluster.active_brokers()) {
    EXPECT_EQ(leaders[id], kLeadersPerBroker);
    EXPECT_NEAR(followers[id] / static_cast<double>(count - 1), kLeadersPerBroker, 6);
    for (const auto& successor : successors[id]) EXPECT_LE(successor.second, kLeadersPerBroker * 2 / 3);
  }
}

TEST(ReplicaPlacer, BalancesLeadersFollowersAndFailoverForSmallAndLargeTopics) {
  for (const std::string_view racks : {"aaa", "aaaaa", "abc", "aabbcc", "abcabc"}) {
    for (const std::size_t count : {2U, 3U})
      for (const std::size_t partitions_per_topic : {1U, 60U}) expect_balance(racks, count, partitions_per_topic);
  }
}

TEST(ReplicaPlacer, UsesInactiveBrokersOnlyAsALastResort) {
  ClusterImage cluster = cluster_of("abcc");
  cluster.brokers[0].status.alive = false;
  cluster.brokers[1].status.stopping = true;
  ReplicaPlacer placer(cluster, 0);
  for (int i = 0; i < 8; ++i) EXPECT_EQ(std::ranges::min(placer.place(2)), 2);
  for (int i = 0; i < 8; ++i) EXPECT_GE(placer.place(4).front(), 2);
}

}  // namespace
}  // namespace braid::broker::placement_test
