#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/replication/machine/ports.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// What a leader knows about one follower.
struct FollowerProgress {
  enum class Stage : std::uint8_t {
    kClosed,   // there is no session
    kOpening,  // the follower has not reported its log end yet
    kQueued,   // it waits for its turn to catch up
    kPaused,   // its disk is full, so it gets only the log start
    kReading,  // the log is being read for it
    kLive,     // it was sent the whole log, and gets each batch as it is appended
  };
  /// A batch that was appended during a read. Reads see only written data, so under constant load they alone would
  /// never reach the log end.
  struct BufferedBatch {
    storage::Offset base;
    storage::Offset end;
    protocol::Bytes bytes;
  };

  BrokerId broker = kNoBroker;
  std::uint32_t session = 0;
  Stage stage = Stage::kClosed;
  CatchUpClass traffic = CatchUpClass::kInSync;
  bool needs_producers = false;  // it may have missed batches that the log no longer has
  bool commit_due = false;
  std::int32_t slow_latency_ms = 0;  // from its last StreamSlow
  storage::LeaderEpoch sent_epoch = {};
  storage::Offset opened_end = {};  // the leader's log end when the session was opened
  storage::Offset sent_end = kNoReplicaOffset;
  storage::Offset checked_end = kNoReplicaOffset;   // while the log is read once before a reset
  storage::Offset producers_at = kNoReplicaOffset;  // the log end of a snapshot that is not acknowledged yet
  storage::Offset acked_start = kNoReplicaOffset;
  storage::Offset acked_end = kNoReplicaOffset;
  storage::Offset lag_target = kNoReplicaOffset;  // the leader's log end at `lag_since`, until it is acknowledged
  protocol::Instant lag_since = {};
  protocol::Instant awaited_until = {};  // see kJoinWaitMax
  std::int64_t asked_round = 0;          // see EpochConfirmer
  std::int64_t confirmed_round = 0;
  std::vector<BufferedBatch> buffered = {};
};

/// The replication state of one partition on this broker.
struct TrackedReplica {
  enum class Role : std::uint8_t { kNone, kLeader, kFollower, kVoter };
  /// How a follower replaces records that it already has (rule 11).
  enum class Copy : std::uint8_t {
    kNone,
    kReceiving,  // the session's messages go to a copy, and `end` and `log_epoch` describe that
    kInstalling,
    kNoSpace,  // there was no space for the last copy
  };

  /// What is forgotten when the leader epoch changes.
  struct Term {
    Role role = Role::kNone;
    bool started = false;          // a leader began its epoch, a follower opened a session, a voter requested its fsync
    bool synced = false;           // the log is fsynced up to the epoch's start; for a voter, up to its end
    std::uint64_t generation = 0;  // identifies the writes whose completion counts
    storage::Offset end = {};
    storage::Offset durable_end = {};  // written or fsynced, as the partition requires

    // -- a leader's
    storage::Offset start = {};
    storage::Offset epoch_start = {};
    std::vector<FollowerProgress> followers = {};
    BrokerId announced_successor = kNoBroker;  // it has reported that a hand-over to it began in this partition epoch
    std::int32_t announced_epoch = -1;
    BrokerId reported_leader = kNoBroker;  // a peer has reported that this one leads instead, in this leader epoch
    std::int32_t reported_epoch = -1;
    std::int64_t requested_round = 0;  // see EpochConfirmer
    std::int64_t confirmed_round = 0;

    // -- a voter's
    protocol::Instant vote_by = {};  // it waits for more voters until then at most

    // -- a follower's
    std::optional<ReplicaProposal::Kind> objection = {};  // why it has not accepted the leader's session
    LeaderRefusal refusal = {};
    std::uint32_t session = 0;             // 0: none
    std::int32_t reported_latency_ms = 0;  // in the session's last StreamSlow
    storage::LeaderEpoch log_epoch = {};
    storage::Offset leader_start = kNoReplicaOffset;
    storage::Offset leader_high_watermark = {};
    storage::Offset partial_copy_start = kNoReplicaOffset;  // the log is truncated here when that copy is installed
    std::string_view reset_reason = {};                     // a constant: why it has asked for the whole log
    protocol::Instant reopen_at = {};
    std::chrono::milliseconds space_wait = {};  // added to `reopen_at` while the log cannot be replaced in place
    bool reopen_due = true;
    bool is_suspended = false;  // it accepts no session until it has asked for one
    bool reset_due = false;
    bool ack_due = false;
    bool has_offered_to_join = false;  // it has acknowledged a log start
    bool has_set_aside = false;
    bool cannot_truncate = false;  // damage hides where the first dropped batch begins
    Copy copy = Copy::kNone;
  };

  /// What a follower keeps of a StreamHandOver until it has proposed it.
  struct RelayedHandOver {
    std::int32_t partition_epoch = 0;
    bool is_drained = false;
    bool leaves_isr = false;
  };

  /// What is forgotten when the state changes in any way.
  struct Proposal {
    std::optional<ReplicaProposal::Kind> kind = {};
    BrokerId successor = kNoBroker;
    std::optional<RelayedHandOver> relayed = {};
    std::vector<ReplicaProposal::Member> isr = {};  // once set, it may be committed at any time
    protocol::Instant repeat_at = {};
  };

  ReplicaKey key;
  PartitionState state;
  Term term;
  Proposal proposal;
  ReplicaDuty duty;              // as last reported to the host
  ReplicaWatermarks watermarks;  // likewise
  storage::Offset damaged_at = kNoReplicaOffset;
  storage::Offset purge_wanted = kNoReplicaOffset;  // the cleaner waits for `state.purge_end` to reach it
  storage::LeaderEpoch lossy_epoch{-1};             // that the last lossy election started
  std::optional<protocol::Instant> resigned_at;
  bool awaits_files = false;    // it has no role until ReplicaFiles has finished
  bool is_full = false;         // see Replicator::set_full()
  std::uint8_t log_number = 0;  // of its latest change
  std::uint8_t lists = 0;       // one bit for each list of the ReplicaTable that it is in

  ReplicaSession session(std::uint32_t number) const { return {key, state.leader_epoch, number}; }
  storage::LeaderEpoch epoch() const { return storage::LeaderEpoch{state.leader_epoch}; }
  /// Whether a leader knows of a committed hand-over that its own metadata does not show yet.
  bool anticipates_hand_over() const { return term.announced_epoch > state.partition_epoch; }
  /// Whether a follower is catching up outside the ISR, so that no producer waits for its writes.
  bool is_copying(BrokerId self) const { return term.leader_start == kNoReplicaOffset && !has_broker(state.isr, self); }
  storage::Offset acknowledged_end() const { return term.synced ? term.durable_end : kNoReplicaOffset; }
  FollowerProgress* find_follower(BrokerId broker) {
    const auto found = std::ranges::find(term.followers, broker, &FollowerProgress::broker);
    return found != term.followers.end() ? &*found : nullptr;
  }
};

}  // namespace braid::broker
