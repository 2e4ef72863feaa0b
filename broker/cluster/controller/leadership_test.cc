// The choices that users see. The replication simulation checks that all decisions are safe.
#include "broker/cluster/controller/leadership.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>

#include "broker/cluster/controller/shutdown_rules.h"

namespace braid::broker::leadership_test {

using Kind = ReplicaProposal::Kind;

/// A partition on brokers 1 to 3 of four.
struct Fixture final : BrokerStatuses {
  std::map<BrokerId, BrokerStatus> brokers;
  FeatureLevel level = kSupportedFeatureLevel;
  ReplicationPolicy policy;
  PartitionState state;
  ElectionKind election = ElectionKind::kNone;

  explicit Fixture(ReplicationMode mode) : policy{.mode = mode, .min_isr = 2} {
    for (BrokerId id = 1; id <= 4; ++id) brokers[id] = {id, id, id, true};
    state = initial_partition_state({1, 2, 3}, policy, *this);
  }
  BrokerStatus status(BrokerId id) const override { return brokers.at(id); }
  FeatureLevel feature_level() const override { return level; }

  void commit(const LeadershipDecision& decision) {
    if (!decision) return;
    state = decision->state;
    election = decision->election;
  }
  void reconcile() { commit(reconcile_partition(state, policy, *this)); }
  void set_alive(BrokerId id, bool alive) {
    brokers[id].alive = alive;
    reconcile();
  }
  void propose(Kind kind, BrokerId sender, const BrokerIds& isr = {}, ReplicaVote log_end = {}) {
    ReplicaProposal proposal{{}, kind,   {sender, brokers[sender].epoch}, state.leader_epoch, state.partition_epoch,
                             {}, log_end};
    for (const BrokerId id : isr) proposal.isr.push_back({id, brokers[id].epoch});
    commit(apply_proposal(state, proposal, policy, *this));
  }
  void vote(BrokerId id, std::int32_t epoch, std::int64_t end) { propose(Kind::kVote, id, {}, {id, epoch, end}); }
};

TEST(Leadership, SyncElectsAReplicaThatLeftBelowTheMinimumButNoOther) {
  Fixture cluster(ReplicationMode::kSync);
  for (const BrokerId id : {3, 2, 1}) cluster.set_alive(id, false);
  EXPECT_EQ(cluster.state.isr, BrokerIds{1});
  cluster.set_alive(3, true);
  cluster.vote(3, 0, 5);
  EXPECT_EQ(cluster.state.leader, kNoBroker);
  cluster.set_alive(2, true);
  EXPECT_EQ(cluster.state.leader, 2);
  EXPECT_EQ(cluster.election, ElectionKind::kClean);
}

TEST(Leadership, AnOfflineReplicaNeitherLeadsNorRejoinsUntilItReturns) {
  Fixture cluster(ReplicationMode::kSync);
  const auto report = [&](ReplicaPresence presence) {
    return report_presence(cluster.state, 1, presence, cluster.policy, cluster);
  };
  cluster.commit(report(ReplicaPresence::kOffline));
  EXPECT_EQ(cluster.state.leader, 2);
  EXPECT_FALSE(report(ReplicaPresence::kOffline).has_value());
  cluster.propose(Kind::kChangeIsr, 2, {1, 2, 3});
  EXPECT_EQ(cluster.state.isr, (BrokerIds{2, 3}));

  const std::int32_t epoch = cluster.state.leader_epoch;
  cluster.commit(report(ReplicaPresence::kReturnedDamaged));
  EXPECT_GT(cluster.state.leader_epoch, epoch);
  EXPECT_EQ(cluster.state.recovering, BrokerIds{1});
  cluster.propose(Kind::kChangeIsr, 2, {1, 2, 3});
  EXPECT_EQ(cluster.state.isr.size(), 3U);
}

TEST(Leadership, AnUncleanElectionDoesNotWaitForAnOfflineReplica) {
  Fixture cluster(ReplicationMode::kAsync);
  cluster.commit(report_presence(cluster.state, 1, ReplicaPresence::kOffline, cluster.policy, cluster));
  for (const BrokerId id : {2, 3}) cluster.vote(id, 0, id);
  EXPECT_EQ(cluster.state.phase, PartitionPhase::kElecting);
  cluster.commit(request_unclean_election(cluster.state, cluster.policy, cluster));
  EXPECT_EQ(cluster.state.leader, 3);
  EXPECT_EQ(cluster.election, ElectionKind::kUnclean);
}

TEST(Leadership, MajorityElectsTheHighestEpochOfTwoVotes) {
  Fixture cluster(ReplicationMode::kMajority);
  cluster.set_alive(1, false);
  cluster.vote(2, 3, 90);
  EXPECT_EQ(cluster.state.leader, kNoBroker);
  cluster.vote(3, 4, 10);
  EXPECT_EQ(cluster.state.leader, 3);
}

TEST(Leadership, AsyncStaysReadOnlyAfterTheLeaderLostItsDiskUntilAnUncleanElection) {
  Fixture cluster(ReplicationMode::kAsync);
  cluster.brokers[1] = {9, 9, 9, true};
  cluster.reconcile();
  for (const BrokerId id : {1, 2, 3}) cluster.vote(id, 0, id);
  EXPECT_EQ(cluster.state.leader, 2);
  EXPECT_EQ(cluster.state.phase, PartitionPhase::kElecting);
  cluster.commit(request_unclean_election(cluster.state, cluster.policy, cluster));
  EXPECT_EQ(cluster.state.leader, 3);
  EXPECT_EQ(cluster.election, ElectionKind::kUnclean);
}

TEST(Leadership, AfterACrashOfAllReplicasTheLongestLogOfTheLiveOnesWins) {
  for (const auto mode : {ReplicationMode::kSync, ReplicationMode::kAsync, ReplicationMode::kMajority}) {
    Fixture cluster(mode);
    for (const BrokerId id : {1, 2, 3}) cluster.brokers[id] = {10 + id, 10 + id, id, true};
    cluster.reconcile();
    cluster.vote(1, 0, 1000);
    cluster.vote(2, 0, 1000);
    EXPECT_EQ(cluster.state.phase, PartitionPhase::kElecting);
    cluster.vote(3, 0, 2000);
    EXPECT_EQ(cluster.state.leader, 3);
    EXPECT_EQ(cluster.election, ElectionKind::kClean);
  }
}

TEST(Leadership, ARefusedLeaderAndItsFollowersLoseDespiteTheirHigherEpochs) {
  Fixture cluster(ReplicationMode::kSync);
  const auto propose = [&](Kind kind, ReplicaVote vote, LeaderRefusal refusal) {
    cluster.commit(apply_proposal(cluster.state,
                                  {.kind = kind,
                                   .sender = {vote.broker, vote.broker},
                                   .leader_epoch = cluster.state.leader_epoch,
                                   .vote = vote,
                                   .refusal = refusal},
                                  cluster.policy, cluster));
  };
  propose(Kind::kRefusal, {3}, {8, 4, 2000});
  cluster.vote(1, 8, 5000);
  propose(Kind::kVote, {2, 7, 1000}, {7});  // an epoch without records, which the leader's log no longer shows
  cluster.vote(3, 4, 2000);
  EXPECT_EQ(cluster.state.leader, 3);
  EXPECT_EQ(cluster.state.recovering, (BrokerIds{1, 2}));
  EXPECT_EQ(cluster.election, ElectionKind::kLastResort);
}

TEST(Leadership, AnOutdatedReplicaCostsALeaderEpochOnlyIfTheLeaderMayCountOnIt) {
  Fixture cluster(ReplicationMode::kSync);
  const auto raises_epoch = [&](BrokerId sender) {
    const std::int32_t epoch = cluster.state.leader_epoch;
    cluster.propose(Kind::kOutdated, sender);
    return cluster.state.leader_epoch > epoch;
  };
  cluster.propose(Kind::kChangeIsr, 1, {1, 2});
  EXPECT_FALSE(raises_epoch(3));
  EXPECT_TRUE(raises_epoch(3)) << "it asks again because it has offered to join";
  EXPECT_TRUE(raises_epoch(2));
  EXPECT_EQ(cluster.state.recovering, (BrokerIds{3, 2}));
  EXPECT_EQ(cluster.state.isr, BrokerIds{1});
  EXPECT_EQ(cluster.state.eligible, BrokerIds{});
}

TEST(Leadership, AReplicaThatWasResetWinsNoCleanElectionDespiteTheLongestLog) {
  Fixture cluster(ReplicationMode::kMajority);
  cluster.propose(Kind::kOutdated, 2);
  cluster.commit(request_reassignment(cluster.state, {4, 1, 2, 3}, cluster.policy, cluster));
  cluster.set_alive(1, false);
  cluster.vote(4, 1, 13);
  cluster.vote(2, 1, 12);
  cluster.vote(3, 1, 11);
  EXPECT_EQ(cluster.state.leader, kNoBroker);
  cluster.set_alive(1, true);
  cluster.vote(1, 1, 10);
  EXPECT_EQ(cluster.state.leader, 3);
  EXPECT_EQ(cluster.election, ElectionKind::kClean);
}

TEST(Leadership, AStoppingFollowerKeepsTheIsrAtItsMinimumWhileAnotherReplicaCanJoin) {
  for (const bool joins : {true, false}) {
    Fixture cluster(ReplicationMode::kSync);
    cluster.propose(Kind::kChangeIsr, 1, {1, 2});
    cluster.brokers[2].stopping = true;
    cluster.reconcile();
    EXPECT_EQ(cluster.state.isr, (BrokerIds{1, 2}));
    EXPECT_FALSE(request_hand_over(cluster.state, 2, cluster.policy, cluster));
    if (joins) cluster.propose(Kind::kChangeIsr, 1, {1, 2, 3});
    if (!joins) cluster.set_alive(3, false);
    EXPECT_EQ(cluster.state.isr, (joins ? BrokerIds{1, 3} : BrokerIds{1}));
  }
}

TEST(Leadership, ARestartIsUnsafeOnlyIfWaitingForAnotherReplicaWouldHelp) {
  Fixture cluster(ReplicationMode::kSync);
  EXPECT_FALSE(restart_stops_writes(cluster.state, 1, cluster));
  cluster.brokers[3].stopping = true;
  EXPECT_TRUE(restart_stops_writes(cluster.state, 1, cluster));
  cluster.reconcile();
  EXPECT_TRUE(restart_stops_writes(cluster.state, 2, cluster));
  EXPECT_FALSE(restart_stops_writes(cluster.state, 3, cluster));
  cluster.state.min_isr = 3;
  EXPECT_FALSE(restart_stops_writes(cluster.state, 2, cluster));
}

TEST(Leadership, APartitionGoesOnWithoutABrokerOnlyIfEnoughOthersAreAlive) {
  Fixture cluster(ReplicationMode::kSync);
  EXPECT_TRUE(can_go_on_without(cluster.state, 1, cluster));
  cluster.state.isr = {1, 2};
  EXPECT_TRUE(can_go_on_without(cluster.state, 1, cluster)) << "the third replica can catch up";
  cluster.brokers[3].stopping = true;
  EXPECT_FALSE(can_go_on_without(cluster.state, 1, cluster));
  const Fixture async(ReplicationMode::kAsync);
  EXPECT_FALSE(can_go_on_without(async.state, async.state.leader, async));
  EXPECT_TRUE(can_go_on_without(async.state, 3, async));
}

TEST(Leadership, AStoppingLeaderIsNeededUntilItHasDrained) {
  Fixture cluster(ReplicationMode::kSync);
  cluster.brokers[1].stopping = true;
  cluster.reconcile();
  EXPECT_TRUE(delays_shutdown(cluster.state, 1, cluster));
  cluster.propose(Kind::kDrained, 1);
  EXPECT_EQ(cluster.state.leader, 2);
  EXPECT_FALSE(delays_shutdown(cluster.state, 1, cluster));
}

TEST(Leadership, AReassignmentIsCancelledAtOnceOrCompletesAfterCatchUp) {
  for (const auto mode : {ReplicationMode::kSync, ReplicationMode::kAsync, ReplicationMode::kMajority}) {
    Fixture cluster(mode);
    cluster.commit(request_reassignment(cluster.state, {1, 2, 4}, cluster.policy, cluster));
    cluster.commit(request_reassignment(cluster.state, original_replicas(cluster.state), cluster.policy, cluster));
    EXPECT_EQ(cluster.state.replicas, (BrokerIds{1, 2, 3}));
    cluster.commit(request_reassignment(cluster.state, {4, 2}, cluster.policy, cluster));
    cluster.propose(Kind::kChangeIsr, 1, {1, 2, 3, 4});
    cluster.propose(Kind::kDrained, 1);
    EXPECT_EQ(cluster.state.replicas, (BrokerIds{4, 2}));
    EXPECT_EQ(cluster.state.leader, 4);
  }
}

TEST(Leadership, ARestoredStateWaitsForEveryReplicaAndPassesTheEpochOfItsLog) {
  Fixture cluster(ReplicationMode::kMajority);
  cluster.state = restored_partition_state(cluster.state, 100);
  for (const BrokerId id : {1, 2, 3}) {
    EXPECT_EQ(cluster.state.leader, kNoBroker);
    cluster.vote(id, 500, id);
  }
  EXPECT_EQ(cluster.election, ElectionKind::kLastResort);
  cluster.propose(Kind::kRaiseEpoch, 3, {}, {3, 500, 3});
  EXPECT_EQ(cluster.state.leader_epoch, 501);
}

}  // namespace braid::broker::leadership_test
