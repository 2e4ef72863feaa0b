#pragma once

#include <chrono>
#include <optional>

#include "broker/replication/machine/copy_pacer.h"
#include "broker/replication/machine/replica_table.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Applies a leader's messages to the local log, and acknowledges what has become durable.
class FollowerMachine {
 public:
  FollowerMachine(ReplicatorContext& context, CopyPacer& pacer) : context_(context), pacer_(pacer) {}

  /// Moves the high watermark over what has become durable, and sends what is due to the leader. Returns what the
  /// replica should propose.
  std::optional<ReplicaProposal::Kind> step(TrackedReplica& replica);
  /// Ends the session after an error. A new one is requested after a delay.
  void abandon_session(TrackedReplica& replica);
  /// Ends the session at once, so that the leader stops sending and forgets what was acknowledged. The leader's next
  /// offer is ignored, and another one is requested after the pause.
  void suspend_session(TrackedReplica& replica, std::chrono::milliseconds pause);
  /// TrackedReplica::is_full has changed.
  void space_changed(TrackedReplica& replica);
  /// The replica may have any role by now.
  void files_finished(TrackedReplica& replica, const ReplacedFrom& outcome);

  /// The message is from the replica's leader, in its epoch and, except for StreamOpen, in its session. These fail
  /// with malformed if it does not fit the log, or with the log's error, and then have changed nothing.
  protocol::Result<void> receive(TrackedReplica& replica, const StreamOpen& open);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamAppend& append);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamAdvance& advance);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamReset& reset);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamProducers& producers);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamCommit& commit);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamTrim& trim);
  protocol::Result<void> receive(TrackedReplica& replica, const StreamHandOver& request);

 private:
  void report_to_leader(TrackedReplica& replica);
  /// Whether a session would make a full replica delete records.
  bool would_free_space(const TrackedReplica& replica, const StreamOpen& open) const;
  /// Declines the session, and proposes this change instead.
  protocol::Result<void> object(TrackedReplica& replica, ReplicaProposal::Kind objection);
  /// Ends the session until files_finished().
  void await_files(TrackedReplica& replica);
  /// Makes the log, or a copy, continue at `next`.
  protocol::Result<void> continue_at(TrackedReplica& replica, const ReplicaSession& session, storage::EpochStart next,
                                     bool drops_common_records);
  void accept_session(TrackedReplica& replica, const ReplicaSession& session, bool needs_reset);
  bool needs_copy(const TrackedReplica& replica, storage::Offset from) const;
  bool keeps_log(const TrackedReplica& replica, storage::Offset from) const;
  void begin_copy(TrackedReplica& replica, const ReplicaSession& session, storage::EpochStart next, bool is_whole);
  /// Drops a copy of the log's end, in favour of a whole one, if continuing at `next` would skip its first offset.
  protocol::Result<void> require_batch_boundary(TrackedReplica& replica, storage::Offset next);
  protocol::Result<void> extend_copy(TrackedReplica& replica, const StreamMessage& message);
  void move_high_watermark(TrackedReplica& replica, storage::Offset fully_replicated) const;
  /// Acknowledges nothing more until the log, as it is now, is fsynced.
  void restart_from_log(TrackedReplica& replica);
  void request_fsync(TrackedReplica& replica);

  ReplicatorContext& context_;
  CopyPacer& pacer_;
};

}  // namespace braid::broker
