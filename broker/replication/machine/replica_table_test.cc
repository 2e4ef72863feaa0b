#include "broker/replication/machine/replica_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::replica_table_test {

using namespace std::chrono_literals;
using storage::LogPosition;

TEST(ReplicaTable, BatchesThatWereFsyncedEarlierDoNotMakeTheFsyncOfACopySlow) {
  constexpr std::int64_t kBytes = 10 << 20;
  for (const bool is_copy : {true, false}) {
    ReplicaTable table;
    TrackedReplica replica;
    replica.state.fsync = false;
    LogPosition end;
    const auto pass = [&](std::chrono::nanoseconds time) {
      table.time_waits(time, {}, {10ms, 10ms}, {});
      table.release_waits();
    };
    const auto append = [&](bool is_shared) {
      end.value += kBytes;
      table.await_write(replica, end, is_shared ? kBytes : 0);
    };
    for (int round = 0; round < 3; ++round) {
      append(true);
      table.progressed(end, end);  // nothing waited for this fsync
      pass(1ms);
      table.await_fsync(replica, LogPosition{++end.value}, false);
      append(!is_copy);
      if (!is_copy) table.await_fsync(replica, end, false);
      pass(1ms);
      table.progressed(end, end);
      pass(2s);
    }
    EXPECT_EQ(table.has_slow_log(), !is_copy);
  }
}

TEST(ReplicaTable, ABusyPartitionIsElectedAfterARestartBeforeMostIdleOnes) {
  constexpr std::int32_t kIdleCount = 100;
  const ReplicaKey busy{{}, ReplicatorFixture::kFirstBusyIndex};
  ReplicatorFixture broker;
  const auto expect_early_proposal = [&](const PartitionState& state, ReplicaProposal::Kind kind,
                                         std::size_t later_count) {
    for (std::int32_t index = 0; index < kIdleCount; ++index) broker.replicator.update({{}, index}, state);
    broker.replicator.update(busy, state);
    broker.wait({});
    const std::vector<ReplicaProposal> first = broker.replicator.take_proposals(2);
    const auto found = std::ranges::find(first, busy, &ReplicaProposal::key);
    ASSERT_NE(found, first.end());
    EXPECT_EQ(found->kind, kind);
    EXPECT_EQ(broker.replicator.take_proposals(SIZE_MAX).size(), later_count);
  };
  const BrokerIds both{ReplicatorFixture::kSelf, ReplicatorFixture::kPeer};
  PartitionState state{.replicas = both, .isr = both, .broker_epoch = 0, .leader = both[0]};
  expect_early_proposal(state, ReplicaProposal::Kind::kRestarted, 0);
  state.broker_epoch = state.leader_epoch = state.partition_epoch = 1;
  state.leader = kNoBroker;
  state.phase = PartitionPhase::kElecting;
  expect_early_proposal(state, ReplicaProposal::Kind::kVote, kIdleCount - 1);
}

TEST(ReplicaTable, AQueuedVoteNeedsNoTimerAndIsRepeatedOnceItWasTaken) {
  ReplicatorFixture broker;
  const BrokerIds both{ReplicatorFixture::kSelf, ReplicatorFixture::kPeer};
  broker.replicator.update({}, {.replicas = both, .isr = both, .broker_epoch = 1, .phase = PartitionPhase::kElecting});
  broker.wait({});
  broker.wait(kReplicaRetryDelay);
  EXPECT_GT(broker.replicator.flush(broker.now), broker.now + kReplicaTick);
  EXPECT_EQ(broker.replicator.take_proposals(SIZE_MAX).size(), 1);
  broker.wait(kReplicaRetryDelay);
  EXPECT_EQ(broker.replicator.take_proposals(SIZE_MAX).size(), 1);
}

TEST(ReplicaTable, ACrashedReplicaWithholdsItsVoteWhileAnotherHasALeaseButNoStream) {
  const BrokerIds both{ReplicatorFixture::kSelf, ReplicatorFixture::kPeer};
  const PartitionState state{
      .replicas = both, .isr = both, .broker_epoch = 1, .phase = PartitionPhase::kElecting, .unverified = {both[0]}};
  for (const bool connects : {true, false}) {
    ReplicatorFixture broker;
    broker.replicator.update({}, state);
    broker.wait({});
    broker.wait(ReplicatorSettings{}.voter_wait - 1ms);
    EXPECT_FALSE(broker.replicator.has_proposals());
    if (connects) broker.replicator.connected(both[1], 1);
    broker.wait(connects ? 0ms : kReplicaTick);
    EXPECT_TRUE(broker.replicator.has_proposals());
  }
}

TEST(ReplicaTable, ANewStreamReopensManySessionsInSeveralFlushes) {
  ReplicatorFixture broker;
  const BrokerIds both{ReplicatorFixture::kSelf, ReplicatorFixture::kPeer};
  const PartitionState state{.replicas = both,
                             .isr = both,
                             .broker_epoch = 1,
                             .leader = both[0],
                             .leader_epoch = ReplicatorFixture::kEpoch.value};
  for (std::int32_t index = 0; index <= std::int32_t{kReplicasReviewedPerFlushMax}; ++index)
    broker.replicator.update({{}, index}, state);
  broker.wait({});
  broker.replicator.connected(both[1], 1);
  EXPECT_EQ(broker.replicator.flush(broker.now), broker.now);
  EXPECT_EQ(broker.count_sent(StreamOpen{}), kReplicasReviewedPerFlushMax);
  EXPECT_GT(broker.replicator.flush(broker.now), broker.now);
  EXPECT_EQ(broker.count_sent(StreamOpen{}), kReplicasReviewedPerFlushMax + 1);
}

}  // namespace braid::broker::replica_table_test
