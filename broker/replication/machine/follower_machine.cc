#include "broker/replication/machine/follower_machine.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/replication/machine/limits.h"
#include "broker/replication/machine/offset_order.h"
#include "broker/replication/protocol/recovery_rules.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using Copy = TrackedReplica::Copy;

// Why a follower copies the whole log.
constexpr std::string_view kNoCommonRecords = "its log has no records in common with the leader's";
constexpr std::string_view kDamagedAtStart = "the corrupt batch is at the start of the log";
constexpr std::string_view kDamagedBatchGone = "the leader has compacted the corrupt batch away";
constexpr std::string_view kCannotTruncate = "corruption hides where the log would have to be truncated";
constexpr std::string_view kMissedCompaction =
    "compaction or deletion may have removed records that it needs to catch up";
constexpr std::string_view kLeaderCannotContinue = "its log ends below the leader's log start, or inside a batch";

protocol::Result<void> require_fit(bool condition) {
  if (!condition) return make_error_code(protocol::Errc::malformed);
  return protocol::ok();
}

/// A replica may drop committed records only if nobody relies on it: it is recovering, and has acknowledged nothing
/// to the current leader.
bool may_repair(const TrackedReplica& replica, BrokerId self) {
  return replica.damaged_at != kNoReplicaOffset && !replica.term.started && has_broker(replica.state.recovering, self);
}

bool may_discard(const TrackedReplica& replica, BrokerId self) {
  return may_drop_state(replica.state, self, replica.term.has_offered_to_join);
}

/// After a truncation of committed records, the producer state is rebuilt from the log alone. It then lacks the
/// producers whose batches were deleted.
bool truncation_drops_producers(const TrackedReplica& replica, const ReplicaLogView& log, storage::Offset end) {
  return end < replica.watermarks.high_watermark && log.start.value > 0;
}

/// Skipped batches leave the producer state incomplete. Acknowledging no log start keeps the replica from joining the
/// ISR until the leader sends one again, which it does after the producer snapshot.
void note_gap_before(storage::Offset next, TrackedReplica::Term& term) {
  if (next > term.end) term.leader_start = kNoReplicaOffset;
}

void note_failed_copy(TrackedReplica::Term& term, const boost::system::error_code& error) {
  const bool lacks_space = error == storage::StorageErrc::disk_full;
  term.copy = lacks_space ? Copy::kNoSpace : Copy::kNone;
  if (lacks_space) term.space_wait = std::clamp(2 * term.space_wait, kReplicaRetryDelay, kCopySpaceWaitMax);
  if (error == storage::StorageErrc::corrupt) term.cannot_truncate = true;
}

/// Every epoch that the leader has beyond the follower's began without the lost records.
LeaderRefusal describe_refusal(const ReplicaLogView& log, const ReplicaLogView& leader,
                               storage::Offset high_watermark) {
  const auto divergent = std::ranges::upper_bound(leader.epochs, log.last_epoch(), {}, &storage::EpochStart::epoch);
  const std::int32_t lost_epoch =
      log.epochs.empty() ? -1 : log.epoch_at(storage::Offset{high_watermark.value - 1}).value;
  return {divergent->epoch.value, lost_epoch, high_watermark.value};
}

}  // namespace

std::optional<ReplicaProposal::Kind> FollowerMachine::step(TrackedReplica& replica) {
  TrackedReplica::Term& term = replica.term;
  move_high_watermark(replica, replica.watermarks.fully_replicated);
  if (term.objection == ReplicaProposal::Kind::kOutdated && may_discard(replica, context_.self)) {
    term.objection.reset();
    term.reopen_due = true;
  }
  check_follower_order(replica);
  report_to_leader(replica);
  return term.objection;
}

protocol::Result<void> FollowerMachine::object(TrackedReplica& replica, ReplicaProposal::Kind objection) {
  replica.term.objection = objection;
  replica.term.session = 0;
  replica.term.reopen_due = false;
  context_.table.changed(replica);
  return protocol::ok();
}

void FollowerMachine::report_to_leader(TrackedReplica& replica) {
  TrackedReplica::Term& term = replica.term;
  const BrokerId leader = replica.state.leader;
  if (!context_.peers.contains(leader)) return;  // the leader opens a session on every new stream
  if (term.reopen_due) {
    protocol::Instant due = term.reopen_at;
    if (term.copy != Copy::kReceiving && !may_replace_in_place(replica.state, context_.self)) due += term.space_wait;
    if (context_.now < due) return context_.table.push(ReplicaTable::List::kTimed, replica);
    term.reopen_due = term.is_suspended = false;
    context_.host.send(leader, StreamReopen{replica.session(0)});
  }
  // This precedes the session's first acknowledgement, which would let the replica join the ISR.
  const std::int32_t latency_ms = context_.table.slow_latency_ms(replica);
  if (term.session != 0 && std::exchange(term.reported_latency_ms, latency_ms) != latency_ms)
    context_.host.send(leader, StreamSlow{replica.session(term.session), latency_ms});
  if (term.session == 0 || replica.is_full || !term.synced || !std::exchange(term.ack_due, false)) return;
  const storage::Offset start =
      term.leader_start == kNoReplicaOffset ? kNoReplicaOffset : context_.logs.view(replica.key).start;
  if (start != kNoReplicaOffset) term.has_offered_to_join = true;
  context_.host.send(leader, StreamAck{replica.session(term.session), start, term.durable_end});
}

void FollowerMachine::abandon_session(TrackedReplica& replica) {
  replica.term.session = 0;
  replica.term.reopen_due = true;
  replica.term.reopen_at = context_.now + kReplicaRetryDelay;
  context_.table.changed(replica);
}

void FollowerMachine::space_changed(TrackedReplica& replica) {
  if (replica.is_full) return suspend_session(replica, kFullFollowerPollInterval);
  replica.term.reopen_at = {};
  context_.table.changed(replica);
}

void FollowerMachine::suspend_session(TrackedReplica& replica, std::chrono::milliseconds pause) {
  TrackedReplica::Term& term = replica.term;
  if (std::exchange(term.session, 0) != 0) context_.host.send(replica.state.leader, StreamReopen{replica.session(0)});
  term.reopen_due = term.is_suspended = true;
  term.reopen_at = context_.now + pause;
  context_.table.changed(replica);
}

bool FollowerMachine::would_free_space(const TrackedReplica& replica, const StreamOpen& open) const {
  const ReplicaLogView log = context_.logs.view(replica.key);
  if (replica.term.copy == Copy::kReceiving || log.start == log.end) return false;
  // A leader that rewrites records sends its log start only with the rewritten ones, or with a reset.
  return open.start > (context_.host.rewrites_records(replica.key) ? log.end : log.start);
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamOpen& open) {
  const ReplicaLogView leader{open.start, open.end, open.epochs};
  const ReplicaLogView log = context_.logs.view(replica.key);
  TrackedReplica::Term& term = replica.term;
  if (term.objection == ReplicaProposal::Kind::kRefusal) return protocol::ok();
  if (term.objection && !may_discard(replica, context_.self)) return protocol::ok();
  if (term.is_suspended) {
    context_.table.changed(replica);  // the offer may have come with a new stream
    return protocol::ok();
  }
  if (replica.is_full && (term.reopen_due || !would_free_space(replica, open))) {
    term.session = 0;
    suspend_session(replica, kFullFollowerPollInterval);
    return protocol::ok();
  }
  if (term.copy == Copy::kReceiving) {  // the copy outlasts a broken stream
    const storage::EpochStart next{leader.epoch_at(term.end), term.end};
    if (next.epoch > term.log_epoch) TRY_DO(receive(replica, StreamAdvance{open.session, next}));
    accept_session(replica, open.session, false);
    return protocol::ok();
  }
  if (!term.started && context_.brokers.has_feature(FeatureLevel::kFaultRecovery) &&
      leader_lost_records(log, leader, replica.watermarks.high_watermark, replica.lossy_epoch)) {
    term.refusal = describe_refusal(log, leader, replica.watermarks.high_watermark);
    return object(replica, ReplicaProposal::Kind::kRefusal);
  }
  const std::optional<storage::Offset> common_end = common_log_end(log, leader);
  if (!term.started && !term.has_set_aside &&
      drops_acknowledged_records(log, leader, replica.watermarks.high_watermark, replica.lossy_epoch)) {
    term.has_set_aside = true;
    await_files(replica);
    context_.files.set_aside(replica.key, common_end.value_or(log.start));
    return protocol::ok();
  }
  std::optional<storage::Offset> end = common_end;
  if (!end) term.reset_reason = kNoCommonRecords;
  if (end && may_repair(replica, context_.self)) {
    end = std::min(*end, replica.damaged_at);
    if (*end <= std::max(log.start, leader.start)) end.reset();
    if (!end) term.reset_reason = kDamagedAtStart;
  }
  // Once the term has started, this leader removes no tombstone or marker that the follower lacks.
  if (end && !term.started &&
      (term.cannot_truncate || must_copy_whole(replica.state, context_.self, log, leader, *end))) {
    end.reset();
    if (term.reset_reason != kDamagedBatchGone)
      term.reset_reason = term.cannot_truncate ? kCannotTruncate : kMissedCompaction;
  }
  if ((!end || truncation_drops_producers(replica, log, *end)) && !may_discard(replica, context_.self))
    return object(replica, ReplicaProposal::Kind::kOutdated);
  if (end) {
    TRY_DO(continue_at(replica, open.session, {leader.epoch_at(*end), *end}, end != common_end));
  } else {
    context_.table.forget_durability(replica);
  }
  accept_session(replica, open.session, !end);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::continue_at(TrackedReplica& replica, const ReplicaSession& session,
                                                    storage::EpochStart next, bool drops_common_records) {
  if (drops_common_records && keeps_log(replica, next.start)) {
    begin_copy(replica, session, next, false);
    return protocol::ok();
  }
  const ReplicaLogView log = context_.logs.view(replica.key);
  if (next.start < log.end || next.epoch < log.last_epoch()) {
    const bool lacks_copy = drops_common_records && needs_copy(replica, next.start);
    const ReplicaLogs::Change truncated = context_.logs.truncate(replica.key, next);
    if (truncated.has_error()) {
      replica.term.cannot_truncate = truncated.error() == storage::StorageErrc::corrupt;
      return truncated.error();
    }
    if (lacks_copy) context_.files.report_replaced_in_place(replica.key, next.start, log.end, replica.state.isr);
  } else if (next.epoch > log.last_epoch()) {
    TRY_DO(context_.logs.advance(replica.key, next));
  } else if (replica.term.started && replica.term.end == log.end && replica.term.log_epoch == next.epoch) {
    // After a pause, a new fsync would wait behind the whole write buffer before anything could be acknowledged.
    replica.term.leader_start = kNoReplicaOffset;
    replica.term.ack_due = true;
    request_fsync(replica);
    return protocol::ok();
  }
  if (may_repair(replica, context_.self)) replica.damaged_at = kNoReplicaOffset;
  restart_from_log(replica);
  return protocol::ok();
}

void FollowerMachine::accept_session(TrackedReplica& replica, const ReplicaSession& session, bool needs_reset) {
  TrackedReplica::Term& term = replica.term;
  term.objection.reset();
  term.session = session.number;
  term.reported_latency_ms = 0;
  term.reopen_due = false;
  term.reset_due = needs_reset;
  context_.table.changed(replica);
  context_.host.send(replica.state.leader, StreamOpened{session, needs_reset ? kNoReplicaOffset : term.end});
}

bool FollowerMachine::keeps_log(const TrackedReplica& replica, storage::Offset from) const {
  if (replica.term.copy == Copy::kNoSpace && may_replace_in_place(replica.state, context_.self)) return false;
  return needs_copy(replica, from);
}

bool FollowerMachine::needs_copy(const TrackedReplica& replica, storage::Offset from) const {
  return must_keep_log(replica.state, context_.self, context_.logs.view(replica.key), from,
                       context_.host.rewrites_records(replica.key));
}

void FollowerMachine::begin_copy(TrackedReplica& replica, const ReplicaSession& session, storage::EpochStart next,
                                 bool is_whole) {
  context_.files.begin_copy(session, next, is_whole);
  replica.term.copy = Copy::kReceiving;
  replica.term.partial_copy_start = is_whole ? kNoReplicaOffset : next.start;
  replica.term.end = next.start;
  replica.term.log_epoch = next.epoch;
  context_.table.forget_durability(replica);
  context_.publish(replica, {replica.watermarks.high_watermark});
}

// A damaged offset may lie inside a batch. The leader notices that only if compaction has left it that batch. Otherwise
// the truncation would end below the copy, which could then not replace the records that were just removed.
protocol::Result<void> FollowerMachine::require_batch_boundary(TrackedReplica& replica, storage::Offset next) {
  TrackedReplica::Term& term = replica.term;
  if (term.end != term.partial_copy_start || next == term.end) return protocol::ok();
  const boost::system::error_code error = make_error_code(storage::StorageErrc::corrupt);
  context_.files.drop_copy(replica.key);
  note_failed_copy(term, error);
  term.reset_reason = kDamagedBatchGone;
  return error;
}

protocol::Result<void> FollowerMachine::extend_copy(TrackedReplica& replica, const StreamMessage& message) {
  const protocol::Result<void> extended = context_.files.extend_copy(replica.key, message);
  if (extended.has_value() || extended.error() == storage::StorageErrc::not_yet ||
      extended.error() == protocol::Errc::malformed)
    return extended;
  context_.files.drop_copy(replica.key);
  note_failed_copy(replica.term, extended.error());
  return extended;
}

void FollowerMachine::await_files(TrackedReplica& replica) {
  replica.awaits_files = true;
  replica.term.session = 0;
  context_.table.changed(replica);
}

void FollowerMachine::files_finished(TrackedReplica& replica, const ReplacedFrom& outcome) {
  TrackedReplica::Term& term = replica.term;
  replica.awaits_files = false;
  term.reopen_due = true;
  context_.table.changed(replica);
  const bool began_in_this_term = term.copy == Copy::kInstalling;
  if (began_in_this_term) term.copy = Copy::kNone;
  if (outcome.has_error()) {
    note_failed_copy(term, outcome.error());
    return abandon_session(replica);
  }
  if (!*outcome) return;
  const storage::Offset from = **outcome;
  if (replica.damaged_at >= from) replica.damaged_at = kNoReplicaOffset;
  const storage::Offset start = context_.logs.view(replica.key).start;
  context_.publish(replica, {std::clamp(replica.watermarks.high_watermark, std::min(start, from), from)});
  if (began_in_this_term) restart_from_log(replica);
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamAppend& append) {
  TrackedReplica::Term& term = replica.term;
  const bool is_copying = replica.is_copying(context_.self);
  if (replica.is_full || (is_copying && !pacer_.admits(replica))) {
    suspend_session(replica, replica.is_full ? kFullFollowerPollInterval : kSessionPause);
    return protocol::ok();
  }
  TRY_DO(require_fit(!term.reset_due && append.batch.base >= term.end && append.batch.epoch == term.log_epoch));
  if (term.copy == Copy::kReceiving) {
    TRY_DO(require_batch_boundary(replica, append.batch.base));
    TRY_DO(extend_copy(replica, append));
    term.end = append.batch.end;
    return protocol::ok();
  }
  TRY(const storage::LogPosition position, context_.logs.append(replica.key, append.batch, replica.state.fsync));
  note_gap_before(append.batch.base, term);
  term.end = append.batch.end;
  // A replica that has caught up still has its copy in the queue. One that is out for being slow must be measured.
  const bool is_measured =
      has_broker(replica.state.isr, context_.self) || (!is_copying && context_.table.slow_latency_ms(replica) > 0);
  context_.table.await_write(replica, position,
                             is_measured && context_.has_quick_member(replica.state) ? append.batch.bytes.size() : 0);
  if (is_copying) pacer_.appended(replica, position);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamAdvance& advance) {
  TrackedReplica::Term& term = replica.term;
  const storage::EpochStart next = advance.next;
  TRY_DO(require_fit(!term.reset_due && next.start >= term.end));
  TRY_DO(require_fit(next.epoch >= term.log_epoch && next.epoch <= replica.epoch()));
  if (term.copy == Copy::kReceiving) {
    TRY_DO(require_batch_boundary(replica, next.start));
    TRY_DO(extend_copy(replica, advance));
  } else {
    TRY_DO(context_.logs.advance(replica.key, next));
  }
  note_gap_before(next.start, term);
  term.end = next.start;
  term.log_epoch = next.epoch;
  if (term.copy != Copy::kReceiving) request_fsync(replica);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamReset& reset) {
  TRY_DO(require_fit(reset.next.epoch <= replica.epoch()));
  if (!may_discard(replica, context_.self)) {
    context_.host.send(replica.state.leader, StreamReopen{replica.session(0)});  // so that it stops sending
    return object(replica, ReplicaProposal::Kind::kOutdated);
  }
  TrackedReplica::Term& term = replica.term;
  const ReplicaLogView log = context_.logs.view(replica.key);
  if (log.start < log.end)
    context_.files.report_whole_copy(replica.key, term.reset_due ? term.reset_reason : kLeaderCannotContinue);
  if (keeps_log(replica, reset.next.start)) {
    begin_copy(replica, reset.session, reset.next, true);
    term.reset_due = false;
    return protocol::ok();
  }
  const bool lacks_copy = needs_copy(replica, reset.next.start);
  TRY_DO(context_.logs.reset(replica.key, reset.next));
  if (lacks_copy) context_.files.report_replaced_in_place(replica.key, log.start, log.end, replica.state.isr);
  if (term.copy == Copy::kReceiving) {
    context_.files.drop_copy(replica.key);
    term.copy = Copy::kNone;
  }
  term.reset_due = false;
  replica.damaged_at = kNoReplicaOffset;
  restart_from_log(replica);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamProducers& producers) {
  TRY_DO(require_fit(!replica.term.reset_due));
  if (replica.term.copy == Copy::kReceiving) return extend_copy(replica, producers);
  TRY_DO(context_.logs.install_producers(replica.key, producers.snapshot));
  restart_from_log(replica);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamCommit& commit) {
  TrackedReplica::Term& term = replica.term;
  if (term.reset_due) return protocol::ok();
  if (term.copy == Copy::kReceiving) {
    TRY_DO(extend_copy(replica, commit));
    term.leader_high_watermark = commit.high_watermark;
    if (commit.start == kNoReplicaOffset) return protocol::ok();
    // Only a follower that was sent the whole log gets the log start.
    term.copy = Copy::kInstalling;
    await_files(replica);
    context_.files.install_copy(replica.key);
    return protocol::ok();
  }
  if (commit.start > term.leader_start) {
    TRY_DO(receive(replica, StreamTrim{commit.session, commit.start}));
    term.leader_start = commit.start;
    term.ack_due = true;
    context_.table.changed(replica);
  }
  term.leader_high_watermark = commit.high_watermark;
  move_high_watermark(replica, std::min(commit.fully_replicated, term.end));
  if (replica.purge_wanted != kNoReplicaOffset) context_.table.changed(replica);
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamTrim& trim) {
  TRY_DO(require_fit(!replica.term.reset_due && trim.start <= replica.term.end));
  if (replica.term.copy == Copy::kReceiving || trim.start <= context_.logs.view(replica.key).start)
    return protocol::ok();
  TRY_DO(context_.logs.trim(replica.key, trim.start));
  request_fsync(replica);
  context_.publish(replica,
                   {std::max(replica.watermarks.high_watermark, trim.start), replica.watermarks.fully_replicated});
  return protocol::ok();
}

protocol::Result<void> FollowerMachine::receive(TrackedReplica& replica, const StreamHandOver& request) {
  replica.proposal.relayed = {request.partition_epoch, request.is_drained, request.leaves_isr};
  context_.table.push_proposer(replica, context_.host);
  return protocol::ok();
}

// Fetches and the indexer would mistake unwritten records below the high watermark for a gap left by compaction.
void FollowerMachine::move_high_watermark(TrackedReplica& replica, storage::Offset fully_replicated) const {
  const storage::Offset readable = std::min(replica.term.leader_high_watermark, replica.term.durable_end);
  context_.publish(replica, {std::max(replica.watermarks.high_watermark, readable), fully_replicated});
}

void FollowerMachine::restart_from_log(TrackedReplica& replica) {
  const ReplicaLogView log = context_.logs.view(replica.key);
  TrackedReplica::Term& term = replica.term;
  term.started = true;
  term.space_wait = {};
  term.end = log.end;
  term.log_epoch = log.last_epoch();
  term.leader_start = kNoReplicaOffset;
  context_.table.forget_durability(replica);
  request_fsync(replica);
  context_.publish(replica, {std::min(std::max(replica.watermarks.high_watermark, log.start), log.end)});
}

void FollowerMachine::request_fsync(TrackedReplica& replica) {
  context_.table.await_fsync(replica, context_.logs.sync(replica.key), replica.term.log_epoch == replica.epoch());
}

}  // namespace braid::broker
