// When a follower may drop its producer state.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::follower_machine_test {

using namespace std::chrono_literals;
using storage::LeaderEpoch;
using storage::Offset;

constexpr BrokerId kSelf = ReplicatorFixture::kSelf;
constexpr BrokerId kPeer = ReplicatorFixture::kPeer;
constexpr LeaderEpoch kLeaderEpoch{6};

/// A follower of [0, 10), which was written in the epoch before the leader's.
struct Follower {
  explicit Follower(PartitionState roles, Offset committed = {}) : state(std::move(roles)) {
    state.replicas = {kSelf, kPeer};
    state.broker_epoch = 1;
    state.leader = kPeer;
    state.leader_epoch = kLeaderEpoch.value;
    broker.replicator.connected(kPeer, 1);
    broker.replicator.update({}, state, committed, kLeaderEpoch);
    broker.wait(0s);
  }

  ReplicaSession session() const { return {{}, state.leader_epoch, 1}; }
  void open(Offset start, const std::vector<storage::EpochStart>& epochs) {
    broker.deliver(StreamOpen{session(), start, Offset{30}, epochs});
  }
  /// Returns whether the log was changed.
  bool reset_to(Offset start) {
    const int changes = broker.changes;
    broker.deliver(StreamReset{session(), {kLeaderEpoch, start}});
    return broker.changes > changes;
  }
  bool asks_to_recover() {
    broker.wait(1s);
    const std::vector<ReplicaProposal> proposals = broker.replicator.take_proposals(1);
    return !proposals.empty() && proposals.front().kind == ReplicaProposal::Kind::kOutdated;
  }
  /// Returns whether the follower then asks for a session.
  bool mark_recovering() {
    state.isr = {kPeer};
    state.eligible = {};
    state.recovering = {kSelf};
    ++state.partition_epoch;
    broker.sent.clear();
    broker.replicator.update({}, state, {}, kLeaderEpoch);
    broker.wait(0s);
    return broker.count_sent(StreamReopen{}) == 1;
  }

  ReplicatorFixture broker;
  PartitionState state;
};

TEST(FollowerMachine, AFollowerIsResetOnlyOnceItIsRecovering) {
  struct Case {
    const char* name;
    PartitionState roles;
  };
  const std::vector<Case> cases{{"in sync", {.isr = {kSelf, kPeer}}},
                                {"eligible", {.isr = {kPeer}, .eligible = {kSelf}}},
                                {"a voter", {.isr = {kPeer}, .mode = ReplicationMode::kMajority}}};
  const std::vector<storage::EpochStart> trimmed{{kLeaderEpoch, Offset{10}}};
  for (const Case& each : cases) {
    for (const bool is_trimmed_in_session : {false, true}) {
      SCOPED_TRACE(testing::Message() << each.name << ", trimmed in the session: " << is_trimmed_in_session);
      Follower follower(each.roles);
      if (is_trimmed_in_session) {
        follower.open(Offset{0}, follower.broker.epochs);
      } else {
        follower.open(Offset{10}, trimmed);  // the log ends at the leader's start, but shares no epoch with it
      }
      EXPECT_FALSE(follower.reset_to(Offset{10}));
      follower.open(Offset{10}, trimmed);
      EXPECT_TRUE(follower.asks_to_recover());

      EXPECT_TRUE(follower.mark_recovering());
      follower.open(Offset{10}, trimmed);
      EXPECT_TRUE(follower.reset_to(Offset{10}));
    }
  }
}

TEST(FollowerMachine, ARecoveringFollowerThatHasOfferedToJoinIsResetOnlyInANewEpoch) {
  Follower follower({.isr = {kPeer}, .recovering = {kSelf}});
  follower.broker.epochs.push_back({kLeaderEpoch, Offset{10}});
  follower.open(Offset{0}, follower.broker.epochs);
  follower.broker.deliver(StreamCommit{follower.session(), Offset{0}});
  EXPECT_FALSE(follower.reset_to(Offset{20})) << "the leader's proposal to add it may still be committed";
  EXPECT_TRUE(follower.asks_to_recover());

  ++follower.state.leader_epoch;
  EXPECT_TRUE(follower.mark_recovering());
  follower.open(Offset{20}, {{kLeaderEpoch, Offset{20}}});
  EXPECT_TRUE(follower.reset_to(Offset{20}));
}

TEST(FollowerMachine, AFollowerTruncatesCommittedRecordsOfATrimmedLogOnlyOnceItIsRecovering) {
  Follower follower({.isr = {kPeer}, .mode = ReplicationMode::kMajority}, Offset{10});
  follower.broker.log_start = Offset{2};
  const std::vector<storage::EpochStart> after_loss{{ReplicatorFixture::kEpoch, Offset{2}}, {kLeaderEpoch, Offset{7}}};
  follower.open(Offset{2}, after_loss);
  follower.broker.replicator.files_finished({}, std::optional<Offset>());  // the lost records are set aside
  follower.open(Offset{2}, after_loss);
  EXPECT_EQ(follower.broker.changes, 0);
  EXPECT_TRUE(follower.asks_to_recover());

  EXPECT_TRUE(follower.mark_recovering());
  follower.open(Offset{2}, after_loss);
  EXPECT_EQ(follower.broker.changes, 1);
}

}  // namespace braid::broker::follower_machine_test
