#include "broker/replication/protocol/resignation.h"

#include <gtest/gtest.h>

#include <map>

namespace braid::broker::resignation_test {

struct Resignation : testing::Test, BrokerStatuses {
  BrokerStatus status(BrokerId id) const override {
    return special.contains(id) ? special.at(id) : BrokerStatus{.alive = true};
  }
  FeatureLevel feature_level() const override { return kSupportedFeatureLevel; }
  BrokerId successor(const BrokerIds& unreachable) const { return resignation_successor(state, unreachable, *this); }

  PartitionState state{.replicas = {1, 2, 3}, .isr = {1, 2, 3}, .leader = 1, .min_isr = 2};
  std::map<BrokerId, BrokerStatus> special;
};

TEST_F(Resignation, NeedsALeaderWithoutAQuorumAndOthersWithOne) {
  EXPECT_EQ(successor({2, 3}), 2);
  EXPECT_EQ(successor({2}), kNoBroker);
  state.min_isr = 3;
  EXPECT_EQ(successor({2, 3}), kNoBroker);
  state = {.replicas = {1, 2}, .isr = {1, 2}, .leader = 1};
  EXPECT_EQ(successor({2}), kNoBroker);
  state = {.replicas = {1, 2, 3, 4, 5}, .leader = 1, .mode = ReplicationMode::kMajority};
  EXPECT_EQ(successor({3, 4, 5}), 3);
  EXPECT_EQ(successor({4, 5}), kNoBroker);
  state.recovering = {5};
  EXPECT_EQ(successor({3, 4, 5}), kNoBroker);
}

TEST_F(Resignation, DoesNotCountBrokersThatAreDeadFullOrIsolated) {
  for (const BrokerStatus& unusable : {BrokerStatus{}, BrokerStatus{.alive = true, .stopping = true, .disk_full = true},
                                       BrokerStatus{.alive = true, .isolated = true}}) {
    special[3] = unusable;
    EXPECT_EQ(successor({2, 3}), kNoBroker);
  }
}

TEST_F(Resignation, ChoosesOnlyAReplicaWithAllCommittedRecords) {
  state.isr = {1};
  EXPECT_EQ(successor({2, 3}), kNoBroker);
  state.eligible = {3};
  EXPECT_EQ(successor({2, 3}), 3);
  state.unverified = {3};
  EXPECT_EQ(successor({2, 3}), kNoBroker);
}

TEST_F(Resignation, NeverHappensInAsyncMode) {
  state.mode = ReplicationMode::kAsync;
  EXPECT_EQ(successor({2, 3}), kNoBroker);
}

}  // namespace braid::broker::resignation_test
