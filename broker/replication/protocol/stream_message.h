#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "protocol/base/bytes.h"
#include "storage/batches/batch_loan.h"
#include "storage/clock/age_clock.h"
#include "storage/types.h"

/// The messages between two brokers. docs/internals/formats/replication_stream.md has their encoding. Byte views are
/// borrowed.
namespace braid::broker {

inline constexpr storage::Offset kNoReplicaOffset{-1};

/// One attempt of a leader to replicate a partition to a follower. Messages of other sessions are ignored.
struct ReplicaSession {
  ReplicaKey key = {};
  std::int32_t leader_epoch = 0;
  std::uint32_t number = 0;
};

/// One record batch with the offsets [base, end).
struct ReplicaBatch {
  storage::Offset base = {};
  storage::Offset end = {};
  storage::LeaderEpoch epoch = {};
  protocol::ByteView bytes = {};  // its own base offset and leader epoch fields may be unset
  // These two are not sent.
  const storage::BatchLoan* loan = nullptr;  // borrowed like the bytes
  bool crc_verified = false;
};

/// Catch-up traffic is paced separately for each class, so that no class waits for a slower one.
enum class CatchUpClass : std::uint8_t { kInSync, kLagging, kThrottled };

/// The first message in each direction.
struct StreamHello {
  std::int16_t version = 0;
  protocol::ByteView cluster_id = {};
  BrokerId sender = kNoBroker;
  BrokerEpoch sender_epoch = 0;
  BrokerId receiver = kNoBroker;
};

/// Shows that an idle stream works.
struct StreamHeartbeat {};

/// Leader: opens a session, and describes its log so that the follower can truncate.
struct StreamOpen {
  ReplicaSession session = {};
  storage::Offset start = {};
  storage::Offset end = {};
  std::vector<storage::EpochStart> epochs = {};
};

/// Follower: its log is now a prefix of the leader's that ends at `end`. -1 asks for a StreamReset.
struct StreamOpened {
  ReplicaSession session = {};
  storage::Offset end = {};
};

/// Follower: asks for a new session.
struct StreamReopen {
  ReplicaSession session = {};
};

/// Leader: the next batch. It may begin above the follower's log end if the log is compacted.
struct StreamAppend {
  ReplicaSession session = {};
  ReplicaBatch batch = {};
};

/// Leader: there are no more records below `next.start`, and the log continues there in `next.epoch`.
struct StreamAdvance {
  ReplicaSession session = {};
  storage::EpochStart next = {};
};

/// Leader: the follower discards its log and continues at `next`.
struct StreamReset {
  ReplicaSession session = {};
  storage::EpochStart next = {};
};

/// Leader: producer and transaction state as of the follower's log end.
struct StreamProducers {
  ReplicaSession session = {};
  protocol::ByteView snapshot = {};
};

/// Leader: its watermarks. `start` is -1 while the follower is catching up.
struct StreamCommit {
  ReplicaSession session = {};
  storage::Offset start = {};
  storage::Offset high_watermark = {};
  storage::Offset fully_replicated = {};
};

/// Follower: it has adopted the leader's epoch, and holds [start, end) as durably as the partition requires.
/// `start` is -1 until the follower has received the leader's log start, and with it all other state.
struct StreamAck {
  ReplicaSession session = {};
  storage::Offset start = {};
  storage::Offset end = {};
};

/// Leader: ends a chunk of catch-up traffic. The next one of this class waits for a StreamChunkAck.
struct StreamChunkEnd {
  CatchUpClass traffic = CatchUpClass::kInSync;
  std::uint32_t throttled_bytes = 0;  // those that count against the follower's rate limit
};

struct StreamChunkAck {
  CatchUpClass traffic = CatchUpClass::kInSync;
};

/// Leader: its log start, for a follower that is catching up. One with a full disk may need the space to continue.
struct StreamTrim {
  ReplicaSession session = {};
  storage::Offset start = {};
};

// The following messages need FeatureLevel::kPartialFailures.

/// The longest recent waits for a write and for an fsync, and the time since the last one ended. -1: there was none.
struct DiskLatencies {
  std::int32_t write_ms = -1;
  std::int32_t fsync_ms = -1;
  std::int32_t write_age_ms = -1;
  std::int32_t fsync_age_ms = -1;
};

/// Takes the place of StreamHeartbeat.
struct StreamStatus {
  std::int64_t metadata_version = 0;  // rises with every change of the metadata that the sender applies
  bool receiver_is_fenced = false;    // in that version
  DiskLatencies latencies = {};
  std::int32_t unreachable_leaders = 0;  // how many of PeerContacts::unreachable() lead partitions
  bool cannot_call_receiver = false;     // the sender's requests to the receiver fail, although this stream works
  bool reaches_no_broker = false;        // see PeerContacts::reaches_no_broker()
  BrokerIds overdue = {};                // see PeerContacts::overdue()
};

/// To a former leader: the partition has reached `session.leader_epoch`, in which the receiver does not lead.
struct StreamNewEpoch {
  ReplicaSession session = {};
  std::int64_t metadata_version = 0;
  BrokerId leader = kNoBroker;  // in that epoch
};

/// Follower: its log is persistently slow, with this latency. 0 means that it has recovered. A session begins with 0.
struct StreamSlow {
  ReplicaSession session = {};
  std::int32_t latency_ms = 0;
};

/// Leader: asks the receiver to commit the start of a hand-over to it, or, with `is_drained`, its end. A broker with a
/// slow disk would lose most races for the metadata log.
/// Successor: reports that the start was committed in `partition_epoch`, so that the leader can drain at once.
struct StreamHandOver {
  ReplicaSession session = {};
  std::int32_t partition_epoch = 0;
  bool is_drained = false;
  bool leaves_isr = false;  // as in ReplicaProposal
};

// The following messages need FeatureLevel::kManyTopics.

/// Leader: asks whether the receiver knows a later epoch than the session's. The session number is 0.
struct StreamConfirm {
  ReplicaSession session = {};
  std::int64_t round = 0;
};

/// Follower: it knew no later epoch when the StreamConfirm of this round arrived.
struct StreamConfirmed {
  ReplicaSession session = {};
  std::int64_t round = 0;
};

/// The sender's wall clock, and what it knows about gaps in time.
struct StreamClock {
  std::int64_t now_ms = 0;
  std::int64_t running_since_ms = 0;
  bool knows_past = false;                         // otherwise it may have had gaps that are not listed
  std::vector<storage::AgeClock::Jump> gaps = {};  // those for which it waits, oldest first
};

/// The index of an alternative is its type on the wire.
using StreamMessage =
    std::variant<StreamHello, StreamHeartbeat, StreamOpen, StreamOpened, StreamReopen, StreamAppend, StreamAdvance,
                 StreamReset, StreamProducers, StreamCommit, StreamAck, StreamChunkEnd, StreamChunkAck, StreamTrim,
                 StreamStatus, StreamNewEpoch, StreamSlow, StreamHandOver, StreamConfirm, StreamConfirmed, StreamClock>;

}  // namespace braid::broker
