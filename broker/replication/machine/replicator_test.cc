// What the simulation does not reach: invalid messages, foreign logs, and the bounds on traffic.
#include "broker/replication/machine/replicator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "broker/replication/machine/catch_up_throttle.h"
#include "broker/replication/testing/replicator_fixture.h"
#include "storage/errors.h"

namespace braid::broker::replicator_test {

using namespace std::chrono_literals;
using storage::LeaderEpoch;
using storage::Offset;
using Fixture = ReplicatorFixture;

constexpr BrokerId kSelf = Fixture::kSelf;
constexpr BrokerId kPeer = Fixture::kPeer;
constexpr BrokerId kThird = 3;
constexpr LeaderEpoch kEpoch = Fixture::kEpoch;
constexpr ReplicaSession kSession{{}, kEpoch.value, 1};

TEST(Replicator, AFollowerAppliesOnlyWhatFitsItsSessionAndLog) {
  struct Case {
    const char* name;
    StreamMessage message;
    int changes;
    int reopens;
  };
  const ReplicaBatch next{Offset{10}, Offset{11}, kEpoch};
  const std::vector<Case> cases{
      {"the next batch", StreamAppend{kSession, next}, 1, 0},
      {"an older leader epoch", StreamAppend{{{}, 4, 1}, next}, 0, 0},
      {"a newer leader epoch", StreamAppend{{{}, 6, 1}, next}, 0, 0},
      {"another session", StreamAppend{{{}, 5, 2}, next}, 0, 0},
      {"an unknown partition", StreamAppend{{{{}, 7}, 5, 1}, next}, 0, 0},
      {"a message for a leader", StreamOpened{kSession, Offset{3}}, 0, 0},
      {"an overlapping batch", StreamAppend{kSession, {Offset{9}, Offset{11}, kEpoch}}, 0, 1},
      {"a batch of another epoch", StreamAppend{kSession, {Offset{10}, Offset{11}, LeaderEpoch{4}}}, 0, 1},
      {"an advance backwards", StreamAdvance{kSession, {kEpoch, Offset{9}}}, 0, 1},
      {"a reset to a future epoch", StreamReset{kSession, {LeaderEpoch{6}, Offset{20}}}, 0, 1},
      {"a trim", StreamTrim{kSession, Offset{4}}, 1, 0},
      {"a trim beyond the end", StreamTrim{kSession, Offset{11}}, 0, 1},
      {"a log start beyond the end", StreamCommit{kSession, Offset{11}}, 0, 1}};
  for (const Case& each : cases) {
    Fixture broker;
    broker.start(kPeer);
    broker.deliver(StreamOpen{kSession, Offset{0}, broker.end, broker.epochs});
    broker.sent.clear();
    broker.deliver(each.message);
    broker.wait(1s);
    EXPECT_EQ(broker.changes, each.changes) << each.name;
    EXPECT_EQ(broker.count_sent(StreamReopen{}), each.reopens) << each.name;
  }
}

TEST(Replicator, AFollowerThatSkipsOffsetsWithdrawsItsReadinessForTheIsr) {
  const std::vector<StreamMessage> gaps{StreamAppend{kSession, {Offset{14}, Offset{15}, kEpoch}},
                                        StreamAdvance{kSession, {kEpoch, Offset{15}}}};
  for (const StreamMessage& gap : gaps) {
    Fixture broker;
    broker.start(kPeer, {kPeer});
    broker.deliver(StreamOpen{kSession, Offset{0}, broker.end, broker.epochs});
    broker.deliver(StreamCommit{kSession, Offset{0}});
    EXPECT_EQ(std::get<StreamAck>(broker.sent.back()).start, Offset{0});
    broker.deliver(gap);
    EXPECT_EQ(std::get<StreamAck>(broker.sent.back()).end, Offset{15});
    EXPECT_EQ(std::get<StreamAck>(broker.sent.back()).start, kNoReplicaOffset);
  }
}

TEST(Replicator, AProducerSnapshotIsSentAgainUnlessItWasAcknowledged) {
  for (const bool acknowledged : {false, true}) {
    Fixture broker;
    broker.start(kSelf);
    broker.deliver(StreamOpened{kSession, Offset{4}});
    std::vector<CatchUpBatches> compacted_away(1);
    compacted_away.front().complete = true;
    broker.replicator.read_finished(broker.last_read, compacted_away);
    EXPECT_EQ(broker.count_sent(StreamProducers{}), 1);
    broker.deliver(StreamAck{kSession, acknowledged ? Offset{0} : kNoReplicaOffset, broker.end});
    broker.deliver(StreamReopen{kSession});
    broker.deliver(StreamOpened{{{}, kEpoch.value, 2}, broker.end});
    EXPECT_EQ(broker.count_sent(StreamProducers{}), acknowledged ? 1 : 2);
  }
}

TEST(Replicator, AnIsrMemberGetsAProducerSnapshotIfTheLeadersMetadataPredatesItsRestart) {
  for (const BrokerEpoch epoch : {1, 2}) {
    Fixture broker;
    broker.start(kSelf);
    broker.replicator.disconnected(kPeer);
    broker.replicator.connected(kPeer, epoch);
    broker.wait({});
    broker.deliver(StreamOpened{{{}, kEpoch.value, 2}, broker.end});
    EXPECT_EQ(broker.count_sent(StreamCommit{}), 1);
    EXPECT_EQ(broker.count_sent(StreamProducers{}), epoch - 1);
  }
}

TEST(Replicator, AFollowerKeepsItsCompactedLogUntilTheLeaderHasReadAllOfItsOwn) {
  Fixture broker;
  broker.is_compacted = true;
  broker.start(kSelf, {kSelf});
  broker.deliver(StreamOpened{kSession, kNoReplicaOffset});
  const auto finish_read = [&](const CatchUpBatches& read) {
    broker.replicator.read_finished(broker.last_read, {&read, 1});
    broker.deliver(StreamChunkAck{CatchUpClass::kLagging});
    broker.wait(1s);
  };
  const CatchUpBatches first{{{Offset{0}, Offset{5}}}, false};
  finish_read(first);
  for (int failures = 0; failures < 3; ++failures) finish_read({});
  finish_read({{{Offset{5}, Offset{10}}}, true});
  EXPECT_EQ(broker.count_sent(StreamReset{}) + broker.count_sent(StreamAppend{}), 0);
  finish_read(first);
  EXPECT_EQ(broker.count_sent(StreamReset{}), 1);
  EXPECT_EQ(broker.count_sent(StreamAppend{}), 1);
}

PartitionState recovering_with(BrokerIds isr, BrokerIds unverified = {}) {
  PartitionState state{.replicas = {kSelf, kPeer, kThird},
                       .isr = std::move(isr),
                       .recovering = {kSelf},
                       .broker_epoch = 1,
                       .leader = kPeer,
                       .leader_epoch = kEpoch.value,
                       .purge_end = 20};
  state.unverified = std::move(unverified);
  return state;
}

void offer_whole_log(Fixture& broker) {
  broker.deliver(StreamOpen{kSession, Offset{0}, Offset{20}, broker.epochs});
  broker.deliver(StreamReset{kSession, {kEpoch, Offset{0}}});
  broker.deliver(StreamAppend{kSession, {Offset{0}, Offset{1}, kEpoch}});
}

TEST(Replicator, ARecoveringFollowerDiscardsItsLogOnlyWithoutSpaceForACopyAndWithTwoOthersInSync) {
  struct Case {
    const char* name;
    storage::StorageErrc error;
    PartitionState state;
    bool discards;
  };
  const std::vector<Case> cases{
      {"two others", storage::StorageErrc::disk_full, recovering_with({kPeer, kThird}), true},
      {"another error", storage::StorageErrc::failed, recovering_with({kPeer, kThird}), false},
      {"only the leader", storage::StorageErrc::disk_full, recovering_with({kPeer}), false},
      {"an unverified follower", storage::StorageErrc::disk_full, recovering_with({kPeer, kThird}, {kThird}), false}};
  for (const Case& each : cases) {
    Fixture broker;
    broker.replicator.connected(kPeer, 1);
    broker.replicator.update({}, each.state);
    broker.copy_outcome = make_error_code(each.error);
    offer_whole_log(broker);
    EXPECT_EQ(broker.changes, 0) << each.name;
    offer_whole_log(broker);
    EXPECT_EQ(broker.copies, each.discards ? 1 : 2) << each.name;
    EXPECT_EQ(broker.changes > 0, each.discards) << each.name;
  }
}

TEST(Replicator, AFullFollowerOnlyFollowsTheLogStart) {
  Fixture broker;
  broker.start(kPeer, {kPeer});
  const auto offer = [&](std::int64_t start) {
    broker.sent.clear();
    broker.deliver(StreamOpen{kSession, Offset{start}, Offset{20}, broker.epochs});
    return broker.count_sent(StreamOpened{}) == 1;
  };
  EXPECT_TRUE(offer(0));
  broker.replicator.set_full({}, true);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 1) << "the leader must forget the acknowledgement";
  EXPECT_FALSE(offer(4)) << "it has not asked yet";
  broker.wait(1s);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 1);
  EXPECT_FALSE(offer(0)) << "there is nothing to delete";
  broker.wait(1s);
  EXPECT_TRUE(offer(4));
  broker.deliver(StreamTrim{kSession, Offset{4}});
  broker.deliver(StreamAppend{kSession, {Offset{10}, Offset{11}, kEpoch}});
  EXPECT_EQ(broker.changes, 1) << "only the trim";
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 1);
  EXPECT_EQ(broker.count_sent(StreamAck{}), 0);

  broker.replicator.set_full({}, false);
  broker.wait(0s);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 2);
  EXPECT_TRUE(offer(0));
  EXPECT_EQ(broker.count_sent(StreamAck{}), 1);
}

TEST(Replicator, AFollowerWithoutSpaceRetriesEverMoreRarelyUntilAnotherIsInSync) {
  Fixture broker;
  broker.replicator.connected(kPeer, 1);
  broker.replicator.update({}, recovering_with({kPeer}));
  broker.copy_outcome = make_error_code(storage::StorageErrc::disk_full);
  for (int attempt = 0; attempt < 5; ++attempt) offer_whole_log(broker);
  broker.sent.clear();
  broker.wait(4s);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 0);
  PartitionState joined = recovering_with({kPeer, kThird});
  ++joined.partition_epoch;
  broker.replicator.update({}, joined);
  broker.wait(0s);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 1);
}

TEST(Replicator, AFollowerThatCannotTruncateADamagedLogAsksToCopyAllOfIt) {
  Fixture broker;
  broker.epochs = {{LeaderEpoch{4}, Offset{0}}};
  broker.has_corrupt_header = true;
  broker.start(kPeer);
  const StreamOpen open{kSession, Offset{0}, Offset{20}, {{LeaderEpoch{4}, Offset{0}}, {kEpoch, Offset{7}}}};
  for (int attempt = 0; attempt < 2; ++attempt) broker.deliver(open);
  ASSERT_TRUE(broker.replicator.has_proposals());
  EXPECT_EQ(broker.replicator.take_proposals(1).at(0).kind, ReplicaProposal::Kind::kOutdated);

  PartitionState state = recovering_with({kPeer});
  state.purge_end = 0;
  ++state.partition_epoch;
  broker.replicator.update({}, state);
  broker.deliver(open);
  broker.deliver(StreamReset{kSession, {LeaderEpoch{4}, Offset{0}}});
  EXPECT_EQ(broker.copies, 1);
  EXPECT_EQ(broker.changes, 0);
}

TEST(Replicator, AFollowerCopiesAllOfItsLogIfTheLeaderHasCompactedTheDamagedBatchAway) {
  const std::vector<std::pair<StreamMessage, Offset>> cases{
      {StreamAppend{kSession, {Offset{4}, Offset{6}, kEpoch}}, Offset{6}},
      {StreamAppend{kSession, {Offset{5}, Offset{6}, kEpoch}}, kNoReplicaOffset},
      {StreamAdvance{kSession, {kEpoch, Offset{10}}}, kNoReplicaOffset}};
  for (const auto& [first, reopened_end] : cases) {
    Fixture broker;
    PartitionState state = recovering_with({kPeer});
    state.purge_end = 0;
    broker.replicator.connected(kPeer, 1);
    broker.replicator.update({}, state);
    broker.replicator.damaged({}, Offset{4});
    const StreamOpen open{kSession, Offset{0}, broker.end, broker.epochs};
    broker.deliver(open);
    ASSERT_EQ(broker.copies, 1);
    broker.deliver(first);
    broker.deliver(open);
    EXPECT_EQ(std::get<StreamOpened>(broker.sent.back()).end, reopened_end);
    EXPECT_EQ(broker.changes, 0);
  }
}

TEST(Replicator, ASlowPeerIsServedFromTheLogAndThenLiveAgain) {
  Fixture broker;
  broker.start(kSelf);
  broker.deliver(StreamOpened{kSession, broker.end});
  broker.unsent = ReplicatorSettings{}.unsent_bytes_max;
  broker.produce();
  broker.produce();  // during the read
  broker.deliver(StreamAck{kSession, Offset{0}, broker.end});
  EXPECT_EQ(broker.count_sent(StreamAppend{}), 0);
  EXPECT_EQ(broker.high_watermark.value, 0) << "it acknowledged what it was never sent";

  broker.unsent = 0;
  const CatchUpBatches read{{{Offset{10}, Offset{11}}}, true};
  broker.replicator.read_finished(broker.last_read, {&read, 1});
  broker.produce();
  EXPECT_EQ(broker.count_sent(StreamAppend{}), 3);
}

TEST(Replicator, AReadBeyondTheLogEndIsTreatedAsDamageAndNotSent) {
  Fixture broker;
  broker.start(kSelf);
  broker.deliver(StreamOpened{kSession, Offset{4}});
  const CatchUpBatches read{{{Offset{4}, Offset{5}}, {Offset{500}, Offset{501}}}, true};
  broker.replicator.read_finished(broker.last_read, {&read, 1});
  broker.wait(0s);
  EXPECT_EQ(broker.count_sent(StreamAppend{}), 0);
  EXPECT_EQ(broker.replicator.take_proposals(1).at(0).kind, ReplicaProposal::Kind::kDamaged);
}

TEST(Replicator, AFollowerThatIsAlwaysOneBatchBehindJoinsTheIsr) {
  Fixture broker;
  broker.start(kSelf, {kSelf});
  broker.deliver(StreamOpened{kSession, broker.end});
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(broker.replicator.has_proposals());
    broker.produce();
    broker.deliver(StreamAck{kSession, Offset{0}, Offset{broker.end.value - 1}});
  }
  EXPECT_EQ(broker.replicator.take_proposals(1).at(0).isr.size(), 2U);
}

TEST(Replicator, ASilentPeerIsDisconnectedAndLeavesTheIsrOfAnIdlePartition) {
  Fixture broker;
  broker.start(kSelf);
  broker.deliver(StreamOpened{kSession, broker.end});
  broker.deliver(StreamAck{kSession, Offset{0}, broker.end});
  broker.wait(ReplicatorSettings{}.stream_timeout + 1s);
  EXPECT_TRUE(broker.closed);
  EXPECT_FALSE(broker.replicator.has_proposals());
  broker.wait(ReplicatorSettings{}.lag_time_max + 1s);
  EXPECT_EQ(broker.replicator.take_proposals(1).at(0).isr.size(), 1U);
}

TEST(Replicator, ALeaderWhoseLogHasAHigherEpochAsksForANewOne) {
  Fixture broker;
  broker.epochs = {{LeaderEpoch{8}, Offset{0}}};
  broker.start(kSelf);
  EXPECT_FALSE(broker.duty.leads);
  const ReplicaProposal proposal = broker.replicator.take_proposals(1).at(0);
  EXPECT_EQ(proposal.kind, ReplicaProposal::Kind::kRaiseEpoch);
  EXPECT_EQ(proposal.vote.adopted_epoch, 8);
}

TEST(Replicator, AMessageOfAnOldEpochIsAnsweredWithTheNewOneFromFeatureLevel7On) {
  for (const FeatureLevel level : {FeatureLevel::kScheduleRules, FeatureLevel::kPartialFailures}) {
    Fixture broker;
    broker.level = level;
    broker.start(kSelf);
    broker.deliver(StreamAck{{{}, 4, 1}, Offset{0}, Offset{1}});
    EXPECT_EQ(broker.count_sent(StreamNewEpoch{}), 0) << "a follower has nothing to give up";
    broker.deliver(StreamCommit{{{}, 4, 1}, Offset{0}});
    EXPECT_EQ(broker.count_sent(StreamNewEpoch{}), level == FeatureLevel::kPartialFailures ? 1 : 0);
  }
}

TEST(Replicator, AnIdleLeaderIsToldThatItWasReplaced) {
  Fixture broker;
  broker.start(kPeer);
  broker.replicator.update(
      {}, {.replicas = {kSelf, kPeer}, .broker_epoch = 1, .leader = kSelf, .leader_epoch = 6, .partition_epoch = 1});
  EXPECT_EQ(std::get<StreamNewEpoch>(broker.sent.back()).session.leader_epoch, 6);
}

TEST(Replicator, AReplacedLeaderStepsDownAtOnceAndSoonDistrustsItsMetadata) {
  Fixture broker;
  broker.start(kSelf);
  broker.deliver(StreamNewEpoch{{{}, kEpoch.value, 0}, 9});
  EXPECT_TRUE(broker.duty.writable) << "that is its own epoch";
  broker.deliver(StreamNewEpoch{{{}, 6, 0}, 9});
  EXPECT_FALSE(broker.duty.leads);
  EXPECT_EQ(broker.replicator.health().freshness, Freshness::kCurrent);
  broker.wait(ReplicatorSettings{}.silence_max);
  EXPECT_EQ(broker.replicator.health().freshness, Freshness::kOutdated);
}

TEST(Replicator, ABrokerIsFencedOnlyByMetadataThatIsNewerThanItsOwn) {
  Fixture broker;
  broker.replicator.report_membership({.metadata_version = 8});
  broker.start(kSelf);
  broker.deliver(StreamStatus{8, true});
  EXPECT_TRUE(broker.duty.writable);
  broker.deliver(StreamStatus{9, true});
  EXPECT_FALSE(broker.duty.leads);
  broker.replicator.report_membership({.metadata_version = 10});  // it registered again before any election
  broker.wait(0s);
  EXPECT_TRUE(broker.duty.writable);
}

TEST(Replicator, ASlowFollowerReturnsToAnIsrThatNeedsIt) {
  Fixture broker;
  PartitionState state{.replicas = {kSelf, kPeer, kThird},
                       .isr = {kSelf, kThird},
                       .broker_epoch = 1,
                       .leader = kSelf,
                       .leader_epoch = 5};
  broker.replicator.connected(kPeer, 1);
  broker.replicator.update({}, state);
  broker.wait(0s);
  broker.deliver(StreamOpened{kSession, broker.end});
  broker.deliver(StreamSlow{kSession, 2000});
  broker.deliver(StreamAck{kSession, Offset{0}, broker.end});
  EXPECT_FALSE(broker.replicator.has_proposals());
  state.isr = {kSelf};
  ++state.partition_epoch;
  broker.replicator.update({}, state);
  broker.wait(0s);
  EXPECT_EQ(broker.replicator.take_proposals(1).at(0).isr.size(), 2U);
}

/// This broker leads a partition of three replicas, and keeps hearing both followers.
struct OneWayCut {
  explicit OneWayCut(bool has_coordinator = true) {
    broker.has_coordinator = has_coordinator;
    const BrokerIds all{kSelf, kPeer, kThird};
    for (const BrokerId id : {kPeer, kThird}) broker.replicator.connected(id, 1);
    broker.replicator.update(
        {}, {.replicas = all, .isr = all, .broker_epoch = 1, .leader = kSelf, .leader_epoch = kEpoch.value});
    broker.wait(0s);
    broker.replicator.probed(kPeer, true);
    for (const StreamMessage& message : std::exchange(broker.sent, {})) {
      const auto* const open = std::get_if<StreamOpen>(&message);
      if (open == nullptr) continue;
      for (const BrokerId id : {kPeer, kThird}) {  // each ignores the session of the other
        EXPECT_TRUE(broker.replicator.receive(id, StreamOpened{open->session, broker.end}));
        EXPECT_TRUE(broker.replicator.receive(id, StreamAck{open->session, Offset{0}, broker.end}));
      }
    }
  }

  /// Returns the successor that the broker proposes within this time, if any.
  BrokerId run(std::chrono::milliseconds time, bool peer_responds, const StreamStatus& of_peer) {
    for (; time > 0s; time -= 500ms) {
      broker.replicator.probed(kPeer, peer_responds);
      EXPECT_TRUE(broker.replicator.receive(kPeer, of_peer));
      EXPECT_TRUE(broker.replicator.receive(kThird, StreamStatus{}));
      broker.sent.clear();
      broker.wait(500ms);
      for (const ReplicaProposal& proposal : broker.replicator.take_proposals(1)) {
        EXPECT_EQ(proposal.kind, ReplicaProposal::Kind::kHandOver);
        return proposal.successor;
      }
    }
    return kNoBroker;
  }

  const StreamStatus& last_status_to(BrokerId peer) const {
    return std::get<StreamStatus>(broker.sent.at(peer == kPeer ? 0 : 1));
  }

  Fixture broker;
};

TEST(Replicator, ACoordinatorLeavesABrokerThatCannotCallALeader) {
  OneWayCut cut;
  EXPECT_EQ(cut.run(4500ms, false, {}), kNoBroker);
  EXPECT_EQ(cut.last_status_to(kThird).unreachable_leaders, 1);
  EXPECT_FALSE(cut.last_status_to(kThird).cannot_call_receiver);
  EXPECT_TRUE(cut.last_status_to(kPeer).cannot_call_receiver);
  EXPECT_EQ(cut.run(1s, false, {.unreachable_leaders = 1}), kThird);
  EXPECT_TRUE(cut.broker.replicator.health().is_impaired);
  EXPECT_FALSE(cut.broker.closed);
}

TEST(Replicator, ACoordinatorLeavesABrokerThatALeaderCannotCall) {
  OneWayCut cut;
  const StreamStatus complaint{.unreachable_leaders = 1, .cannot_call_receiver = true};
  EXPECT_EQ(cut.run(1500ms, true, complaint), kNoBroker);
  EXPECT_EQ(cut.last_status_to(kPeer).unreachable_leaders, 1);
  EXPECT_FALSE(cut.last_status_to(kPeer).cannot_call_receiver) << "an echo would outlast the repair";
  EXPECT_EQ(cut.run(1s, true, complaint), kThird);
}

TEST(Replicator, CallsThatFailBrieflyMoveNothing) {
  OneWayCut cut;
  for (int round = 0; round < 5; ++round) {
    EXPECT_EQ(cut.run(4s, false, {}), kNoBroker);
    EXPECT_EQ(cut.run(500ms, true, {}), kNoBroker);
  }
}

TEST(Replicator, FailingCallsLeaveOtherPartitionsAndTheirIsrsAlone) {
  OneWayCut cut(false);
  EXPECT_EQ(cut.run(20s, false, {.unreachable_leaders = 1}), kNoBroker);
  EXPECT_TRUE(cut.broker.duty.writable);
  EXPECT_TRUE(cut.broker.replicator.health().is_impaired);
  EXPECT_EQ(cut.run(500ms, true, {}), kNoBroker);
  EXPECT_FALSE(cut.broker.replicator.health().is_impaired);
}

TEST(CatchUpThrottle, PausesAccordingToTheCurrentRate) {
  const protocol::Instant now{1h};
  CatchUpThrottle throttle;
  throttle.charge(2100);  // a tenth of a second is free
  EXPECT_EQ(throttle.ready_at(now, 1000), now + 2s);
  EXPECT_EQ(throttle.ready_at(now + 1s, 1000), now + 2s);
  EXPECT_EQ(throttle.ready_at(now + 1s, 4000), now + 1250ms);
  EXPECT_EQ(throttle.ready_at(now + 1s, 1), now + 1s + kThrottlePauseMax);
  EXPECT_EQ(throttle.ready_at(now + 1s, 0), now + 1s);
}

}  // namespace braid::broker::replicator_test
