// What has moved away from a broker stays away for a while, unless its new leader cannot serve.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "broker/replication/machine/limits.h"
#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::hold_down_test {

using namespace std::chrono_literals;
using Fixture = ReplicatorFixture;
using Statuses = std::map<BrokerId, StreamStatus>;

/// Broker 1 of four, which leads a coordinator's partition.
struct Coordinator {
  explicit Coordinator(const BrokerIds& replicas) {
    broker.has_coordinator = true;
    state = {.replicas = replicas, .isr = replicas, .broker_epoch = 1, .leader_epoch = 5, .min_isr = 2};
    for (const BrokerId id : {2, 3, 4}) broker.replicator.connected(id, 1);
    elect(Fixture::kSelf);
  }

  void elect(BrokerId leader) {
    state.leader = leader;
    ++state.leader_epoch;
    ++state.partition_epoch;
    broker.replicator.update({}, state);
    broker.wait(0s);
  }

  void acknowledge() {
    for (const StreamMessage& message : std::exchange(broker.sent, {})) {
      const auto* const open = std::get_if<StreamOpen>(&message);
      if (open == nullptr) continue;
      for (const BrokerId id : state.replicas) {  // each ignores the sessions of the others
        EXPECT_TRUE(broker.replicator.receive(id, StreamOpened{open->session, broker.end}));
        EXPECT_TRUE(broker.replicator.receive(id, StreamAck{open->session, storage::Offset{0}, broker.end}));
      }
    }
    broker.wait(0s);
  }

  /// Returns the first proposal within six seconds, in which only these brokers are heard.
  std::optional<ReplicaProposal> run(const Statuses& heard) {
    for (auto time = 0ms; time < 6s; time += 500ms) {
      for (const auto& [id, status] : heard) EXPECT_TRUE(broker.replicator.receive(id, status));
      broker.wait(500ms);
      if (auto proposals = broker.replicator.take_proposals(1); !proposals.empty()) return proposals.front();
    }
    return std::nullopt;
  }

  Fixture broker;
  PartitionState state;
};

TEST(HoldDown, ACoordinatorThatLacksALinkMovesToAHeldDownBrokerOnlyIfNoOtherIsBetter) {
  struct Case {
    const char* name;
    std::int32_t of_third;
    std::int32_t of_fourth;
    BrokerId expected;
  };
  const std::vector<Case> cases{{"only the held-down broker reaches all", kHeldDownLeaders, 1, 3},
                                {"another one reaches all", kHeldDownLeaders, 0, 4},
                                {"the held-down broker is no better", kHeldDownLeaders + 1, 1, kNoBroker}};
  for (const Case& each : cases) {
    Coordinator coordinator({1, 2, 3, 4});
    coordinator.acknowledge();
    const auto proposal = coordinator.run({{2, {.unreachable_leaders = 1, .cannot_call_receiver = true}},
                                           {3, {.unreachable_leaders = each.of_third}},
                                           {4, {.unreachable_leaders = each.of_fourth}}});
    EXPECT_EQ(proposal ? proposal->successor : kNoBroker, each.expected) << each.name;
  }
}

TEST(HoldDown, APartitionWithoutACoordinatorMovesOnlyFromABrokerThatLacksSeveralLinks) {
  const StreamStatus complaint{.unreachable_leaders = 1, .cannot_call_receiver = true};
  struct Case {
    const char* name;
    Statuses heard;
    BrokerId expected;
  };
  const std::vector<Case> cases{
      {"one link", {{2, complaint}, {3, {}}, {4, {}}}, kNoBroker},
      {"two links", {{2, complaint}, {3, complaint}, {4, {}}}, 4},
      {"no better", {{2, complaint}, {3, complaint}, {4, {.unreachable_leaders = 2}}}, kNoBroker}};
  for (const Case& each : cases) {
    Coordinator leader({1, 4});
    leader.broker.has_coordinator = false;
    leader.acknowledge();
    const auto proposal = leader.run(each.heard);
    EXPECT_EQ(proposal ? proposal->successor : kNoBroker, each.expected) << each.name;
  }
}

TEST(HoldDown, ABrokerThatHasHandedOverStaysImpairedAfterTheRepair) {
  Coordinator coordinator({1, 2, 3});
  coordinator.acknowledge();
  ASSERT_TRUE(coordinator.run({{2, {.unreachable_leaders = 1, .cannot_call_receiver = true}}, {3, {}}, {4, {}}}));
  coordinator.elect(3);
  for (auto time = 6s; time <= 30s; time += 6s) {
    coordinator.run({{2, {}}, {3, {}}, {4, {}}});
    EXPECT_EQ(coordinator.broker.replicator.health().is_impaired, time < 30s) << time.count();
  }
}

TEST(HoldDown, ALeaderResignsAgainAtOnceOnlyIfItHasHadAQuorumSince) {
  for (const bool has_worked : {false, true}) {
    Coordinator leader({1, 2, 3});
    leader.broker.has_coordinator = false;
    const auto resigns = [&] {
      const auto proposal = leader.run({{4, {}}});
      return proposal && proposal->kind == ReplicaProposal::Kind::kResign;
    };
    ASSERT_TRUE(resigns());
    leader.elect(2);
    leader.run({{2, {}}, {3, {}}, {4, {}}});
    leader.elect(Fixture::kSelf);
    if (has_worked) leader.acknowledge();
    EXPECT_EQ(resigns(), has_worked);
  }
}

}  // namespace braid::broker::hold_down_test
