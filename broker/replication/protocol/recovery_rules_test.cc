// The cases that the simulation does not reach.
#include "broker/replication/protocol/recovery_rules.h"

#include <gtest/gtest.h>

#include <array>

namespace braid::broker::recovery_rules_test {

using storage::EpochStart;
using storage::LeaderEpoch;
using storage::Offset;

TEST(RecoveryRules, OnlyALogThatMayHaveMissedADeletionIsCopiedWhole) {
  struct Case {
    const char* name;
    PartitionState state;
    ReplicaLogView follower;
    bool whole;
  };
  const ReplicaLogView compacted{.end = Offset{50}, .is_compacted = true};
  const std::array<Case, 9> cases{{
      {"at the purge end", {.recovering = {1}, .purge_end = 50}, compacted, false},
      {"below the purge end", {.purge_end = 51}, compacted, true},
      {"unknown purge end, intact", {}, compacted, false},
      {"unknown purge end, recovering", {.recovering = {1}}, compacted, true},
      {"unknown purge end, being added", {.adding = {1}}, compacted, true},
      {"unknown purge end, being added and in the ISR", {.adding = {1}, .isr = {1}}, compacted, false},
      {"unknown purge end, not compacted", {.recovering = {1}}, {.end = Offset{50}}, false},
      {"truncated after compaction", {.purge_end = 0}, {.end = Offset{70}, .compacted_end = Offset{60}}, true},
      {"the rest of an interrupted reset", {.recovering = {1}, .purge_end = 0}, {Offset{40}, Offset{50}}, true},
  }};
  for (const Case& each : cases)
    EXPECT_EQ(must_copy_whole(each.state, 1, each.follower, {.end = Offset{100}}, Offset{50}), each.whole) << each.name;
}

TEST(RecoveryRules, ALeaderThatHasJustDeletedTheFollowersRecordsHasNotLostThem) {
  const std::array own{EpochStart{LeaderEpoch{1}, Offset{0}}};
  const std::array trimmed{EpochStart{LeaderEpoch{3}, Offset{60}}};
  const std::array lost{EpochStart{LeaderEpoch{3}, Offset{0}}};
  const ReplicaLogView follower{Offset{0}, Offset{50}, own};
  EXPECT_FALSE(leader_lost_records(follower, {Offset{0}, Offset{90}, trimmed}, Offset{50}, LeaderEpoch{-1}));
  EXPECT_TRUE(leader_lost_records(follower, {Offset{0}, Offset{90}, lost}, Offset{50}, LeaderEpoch{1}));
  EXPECT_FALSE(leader_lost_records(follower, {Offset{0}, Offset{90}, lost}, Offset{50}, LeaderEpoch{3}));
}

TEST(RecoveryRules, OnlyAReplicaThatIsKnownToRunIntactEndsTheWaitForVoters) {
  struct Brokers final : BrokerStatuses {
    BrokerStatus status(BrokerId id) const override { return {.epoch = id, .alive = id != 3}; }
    FeatureLevel feature_level() const override { return kSupportedFeatureLevel; }
  };
  const Brokers brokers;
  PartitionState state{.replicas = {1, 2, 3}, .votes = {{2}}, .broker_epoch = 2, .unverified = {1}};
  EXPECT_FALSE(awaits_more_voters(state, brokers, {1, 2}));
  EXPECT_TRUE(awaits_more_voters(state, brokers, {1})) << "its process may have ended after the vote";
  state.broker_epoch = 1;
  EXPECT_TRUE(awaits_more_voters(state, brokers, {1, 2})) << "it may have restarted with an empty disk";
  state.broker_epoch = 2;
  state.offline = {2};
  EXPECT_TRUE(awaits_more_voters(state, brokers, {1, 2}));
}

}  // namespace braid::broker::recovery_rules_test
