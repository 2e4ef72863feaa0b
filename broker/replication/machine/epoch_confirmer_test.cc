#include "broker/replication/machine/epoch_confirmer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::epoch_confirmer_test {

using namespace std::chrono_literals;
using Outcome = EpochConfirmer::Outcome;

constexpr std::int32_t kEpoch = ReplicatorFixture::kEpoch.value;
constexpr ReplicaSession kSession{{}, kEpoch, 0};

/// Broker 1, which has a stream to each other replica.
struct Member {
  explicit Member(PartitionState initial = {.replicas = {1, 2, 3}, .isr = {1, 2, 3}}, BrokerId leader = 1)
      : state(std::move(initial)) {
    state.broker_epoch = 1;
    state.leader = leader;
    state.leader_epoch = kEpoch;
    for (const BrokerId id : state.replicas)
      if (id != ReplicatorFixture::kSelf) broker.replicator.connected(id, 1);
    update();
  }
  void update() {
    ++state.partition_epoch;
    broker.replicator.update({}, state);
    broker.wait(0s);
  }
  EpochConfirmer::Ticket request() {
    const EpochConfirmer::Ticket ticket = broker.replicator.confirmer().request({});
    broker.wait(0s);
    return ticket;
  }
  void confirm(const BrokerIds& followers, const EpochConfirmer::Ticket& ticket) {
    for (const BrokerId id : followers)
      EXPECT_TRUE(broker.replicator.receive(id, StreamConfirmed{{{}, ticket.leader_epoch, 0}, ticket.round}));
    broker.wait(0s);
  }
  Outcome outcome(const EpochConfirmer::Ticket& ticket) { return broker.replicator.confirmer().outcome(ticket); }

  ReplicatorFixture broker;
  PartitionState state;
};

TEST(EpochConfirmer, NeedsEveryPossibleSuccessorOrAMajorityOfTheVoters) {
  struct Case {
    const char* name;
    PartitionState state;
    BrokerIds confirming;
    Outcome expected;
  };
  const BrokerIds three{1, 2, 3};
  const BrokerIds five{1, 2, 3, 4, 5};
  constexpr auto kMajority = ReplicationMode::kMajority;
  const std::vector<Case> cases{
      {"a single replica", {.replicas = {1}, .isr = {1}}, {}, Outcome::kConfirmed},
      {"the whole ISR", {.replicas = three, .isr = three}, {2, 3}, Outcome::kConfirmed},
      {"a part of the ISR", {.replicas = three, .isr = three, .min_isr = 2}, {2}, Outcome::kPending},
      {"a shrunk ISR", {.replicas = three, .isr = {1, 2}}, {2}, Outcome::kConfirmed},
      {"a replica outside the ISR", {.replicas = three, .isr = {1, 2}}, {3}, Outcome::kPending},
      {"an eligible replica is missing",
       {.replicas = three, .isr = {1}, .eligible = {2}, .min_isr = 2},
       {3},
       Outcome::kTooFewReplicas},
      {"a majority", {.replicas = five, .isr = five, .mode = kMajority}, {4, 5}, Outcome::kConfirmed},
      {"a minority", {.replicas = five, .isr = five, .mode = kMajority}, {2}, Outcome::kPending},
      {"replicas that are being added",
       {.replicas = five, .adding = {4, 5}, .isr = five, .mode = kMajority},
       {4, 5},
       Outcome::kPending},
      {"only the old voters during a change",
       {.replicas = five, .adding = {4, 5}, .isr = five, .mode = kMajority, .phase = PartitionPhase::kReconfiguring},
       {2, 3},
       Outcome::kPending}};
  for (const Case& each : cases) {
    Member leader(each.state);
    const auto ticket = leader.request();
    leader.confirm(each.confirming, ticket);
    EXPECT_EQ(leader.outcome(ticket), each.expected) << each.name;
  }
}

TEST(EpochConfirmer, RequestsShareTheNextRoundButNeverAnEarlierOne) {
  Member leader;
  const auto first = leader.request();
  const auto second = leader.request();
  const auto third = leader.request();
  EXPECT_EQ(leader.broker.count_sent(StreamConfirm{}), 2);
  leader.confirm({2, 3}, first);
  EXPECT_EQ(leader.outcome(first), Outcome::kConfirmed);
  EXPECT_EQ(leader.outcome(second), Outcome::kPending);
  EXPECT_EQ(std::get<StreamConfirm>(leader.broker.sent.back()).round, third.round);
  leader.confirm({2, 3}, third);
  EXPECT_EQ(leader.outcome(second), Outcome::kConfirmed);
  EXPECT_EQ(leader.broker.count_sent(StreamConfirm{}), 4);
}

TEST(EpochConfirmer, AsksAgainOnANewStreamAndStopsWaitingForAReplicaThatLeftTheIsr) {
  Member leader;
  const auto ticket = leader.request();
  leader.broker.replicator.connected(2, 1);
  leader.broker.wait(0s);
  EXPECT_EQ(leader.broker.count_sent(StreamConfirm{}), 3);
  leader.confirm({2}, ticket);
  leader.state.isr = {1, 2};
  EXPECT_EQ(leader.outcome(ticket), Outcome::kPending);
  leader.update();
  EXPECT_EQ(leader.outcome(ticket), Outcome::kConfirmed);
}

TEST(EpochConfirmer, IgnoresResponsesOfAnotherEpochOrAFutureRoundAndFailsWhenReplaced) {
  Member leader;
  const auto ticket = leader.request();
  leader.confirm({2, 3}, {{}, kEpoch - 1, ticket.round});
  leader.confirm({2, 3}, {{}, kEpoch, ticket.round + 1});
  EXPECT_EQ(leader.outcome(ticket), Outcome::kPending);
  leader.broker.deliver(StreamNewEpoch{{{}, kEpoch + 1, 0}, 10, 2});
  EXPECT_EQ(leader.outcome(ticket), Outcome::kNotLeader);
}

TEST(EpochConfirmer, AFollowerConfirmsUnlessItKnowsALaterEpoch) {
  Member follower({.replicas = {1, 2, 3}, .isr = {1, 2, 3}}, 2);
  follower.broker.deliver(StreamConfirm{kSession, 7});
  EXPECT_EQ(std::get<StreamConfirmed>(follower.broker.sent.back()).round, 7);
  follower.state.leader = 3;
  ++follower.state.leader_epoch;
  follower.update();
  follower.broker.sent.clear();
  follower.broker.deliver(StreamConfirm{kSession, 8});
  EXPECT_EQ(follower.broker.count_sent(StreamConfirmed{}), 0);
  EXPECT_EQ(follower.broker.count_sent(StreamNewEpoch{}), 1);
}

TEST(EpochConfirmer, SendsNothingWhileAnEarlierReleaseMayRun) {
  Member leader;
  leader.broker.level = FeatureLevel::kBrokerUser;
  EXPECT_EQ(leader.outcome(leader.request()), Outcome::kConfirmed);
  EXPECT_EQ(leader.broker.count_sent(StreamConfirm{}), 0);
}

}  // namespace braid::broker::epoch_confirmer_test
