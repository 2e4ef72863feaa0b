// How a follower keeps one slow log from holding up the others. The simulation's logs all have the same speed.
#include "broker/replication/machine/copy_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::copy_pacer_test {

using namespace std::chrono_literals;

/// A follower whose replicas copy into two logs.
struct Follower {
  ReplicatorFixture host;
  ReplicatorContext context{ReplicatorFixture::kSelf, 1, host, host, host, host};
  CopyPacer pacer{context};
  std::int64_t end = 0;

  static TrackedReplica replica_in(std::size_t log) {
    TrackedReplica replica;
    replica.state.leader = ReplicatorFixture::kPeer;
    replica.log_number = static_cast<std::uint8_t>(log);
    return replica;
  }
  void receive_chunk(std::size_t log, CatchUpClass traffic = CatchUpClass::kLagging) {
    pacer.appended(replica_in(log), position_in_log(log, storage::LogPosition{++end}));
    pacer.chunk_ended(ReplicatorFixture::kPeer, {traffic});
  }
  void store(std::size_t log) {
    const storage::LogPosition position = position_in_log(log, storage::LogPosition{end});
    context.table.progressed(position, position);
  }
  /// Returns how many chunks have been acknowledged.
  std::ptrdiff_t wait(std::chrono::milliseconds time) {
    context.now += time;
    pacer.flush();
    return host.count_sent(StreamChunkAck{});
  }
};

/// A disk that writes all that is queued at once, and a leader that sends a chunk 10 ms after each acknowledgement.
TEST(CopyPacer, ACopyUsesTheDiskButQueuesOnlyWhereThatRaisesItsThroughput) {
  struct Case {
    const char* name;
    std::chrono::milliseconds latency;
    std::chrono::milliseconds time_per_chunk;
    std::int64_t chunks_min;  // in a minute
    std::int64_t queued_max;
  };
  for (const Case& each : {Case{"40 MB/s", 0ms, 50ms, 1100, 5}, Case{"8 MB/s", 0ms, 250ms, 220, 4},
                           Case{"fsyncs of 30 ms", 30ms, 10ms, 2500, 8}, Case{"fsyncs of 2 s", 2s, 0ms, 100, 8}}) {
    Follower follower;
    std::int64_t stored = 0;
    std::int64_t writing = 0;
    std::int64_t queued = 0;
    protocol::Instant done_at;
    for (auto time = 0ms; time < 1min; time += 10ms) {
      if (follower.wait(10ms) == follower.end) follower.receive_chunk(0);
      queued = std::max(queued, follower.end - stored);
      if (follower.context.now < done_at) continue;
      stored = std::exchange(writing, follower.end);
      follower.context.table.progressed(storage::LogPosition{stored}, storage::LogPosition{stored});
      if (writing > stored) done_at = follower.context.now + each.latency + (writing - stored) * each.time_per_chunk;
    }
    EXPECT_GE(stored, each.chunks_min) << each.name;
    EXPECT_LE(queued, each.queued_max) << each.name;
  }
}

TEST(CopyPacer, MembersOfTheIsrAreNotPaced) {
  Follower follower;
  for (int chunk = 0; chunk < 5; ++chunk) follower.receive_chunk(0, CatchUpClass::kInSync);
  EXPECT_EQ(follower.wait(0ms), 5);
}

TEST(CopyPacer, ASlowLogPausesItsOwnReplicasInsteadOfThoseInAnotherLog) {
  for (const bool other_copies : {false, true}) {
    Follower follower;
    if (other_copies) follower.receive_chunk(1);
    follower.store(1);
    const std::ptrdiff_t acknowledged = follower.wait(0ms);
    follower.receive_chunk(0);
    EXPECT_EQ(follower.wait(other_copies ? kCopyWaitMax - 1ms : kChunkAckDelayMax - 1ms), acknowledged);
    EXPECT_TRUE(follower.pacer.admits(Follower::replica_in(0)));
    EXPECT_EQ(follower.wait(1ms), acknowledged + 1);
    EXPECT_FALSE(follower.pacer.admits(Follower::replica_in(0)));
    EXPECT_TRUE(follower.pacer.admits(Follower::replica_in(1)));
    follower.store(0);
    follower.wait(0ms);
    EXPECT_TRUE(follower.pacer.admits(Follower::replica_in(0)));
  }
}

TEST(PausedReplica, ItLetsTheStreamContinueAndThenAcknowledgesWhatItHasStored) {
  ReplicatorFixture broker;
  const ReplicaSession first{{}, ReplicatorFixture::kEpoch.value, 1};
  const ReplicaSession second{{}, ReplicatorFixture::kEpoch.value, 2};
  broker.replicator.progressed(position_in_log(1, {}), position_in_log(1, {}));  // a second directory
  broker.start(ReplicatorFixture::kPeer);
  broker.deliver(StreamOpen{first, {}, broker.end, broker.epochs});
  broker.append_outcome = make_error_code(storage::StorageErrc::not_yet);
  const StreamAppend append{first, {broker.end, storage::Offset{broker.end.value + 1}, ReplicatorFixture::kEpoch}};
  std::chrono::milliseconds blocked{0};
  for (; blocked < 1s && !broker.replicator.receive(ReplicatorFixture::kPeer, append); blocked += 10ms)
    broker.wait(10ms);
  EXPECT_LE(blocked, kStreamBlockMax + 10ms);

  broker.sent.clear();
  broker.deliver(StreamOpen{second, {}, broker.end, broker.epochs});
  EXPECT_EQ(broker.count_sent(StreamOpened{}), 0);
  broker.wait(kSessionPause + kReplicaTick);
  EXPECT_EQ(broker.count_sent(StreamReopen{}), 1);
  broker.sync_position = storage::LogPosition{1};  // no further fsync ends
  broker.deliver(StreamOpen{second, {}, broker.end, broker.epochs});
  EXPECT_EQ(std::get<StreamAck>(broker.sent.back()).end, broker.end);
}

}  // namespace braid::broker::copy_pacer_test
