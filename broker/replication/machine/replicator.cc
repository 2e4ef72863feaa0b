#include "broker/replication/machine/replicator.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/replication/machine/copy_pacer.h"
#include "broker/replication/machine/epoch_confirmer.h"
#include "broker/replication/machine/follower_machine.h"
#include "broker/replication/machine/impairment_rules.h"
#include "broker/replication/machine/leader_machine.h"
#include "broker/replication/machine/limits.h"
#include "broker/replication/machine/log_shipper.h"
#include "broker/replication/machine/offset_order.h"
#include "broker/replication/machine/replica_table.h"
#include "broker/replication/machine/stall_watch.h"
#include "broker/replication/machine/status_exchange.h"
#include "broker/replication/protocol/recovery_rules.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {

struct Replicator::Parts {
  using Role = TrackedReplica::Role;
  using List = ReplicaTable::List;
  using Kind = ReplicaProposal::Kind;

  ReplicatorContext context;
  LogShipper shipper{context};
  LeaderMachine leader{context, shipper};
  CopyPacer pacer{context};
  FollowerMachine follower{context, pacer};
  StallWatch stalls{context};
  StatusExchange statuses{context, stalls};
  EpochConfirmer confirmer{context, statuses};
  protocol::Instant tick_at = {};
  std::uint64_t report_count = 0;

  Role role_in(const PartitionState& state) const {
    if (!accounts_for(state, context.epoch)) return Role::kNone;
    if (state.phase == PartitionPhase::kElecting) return Role::kVoter;
    return state.leader == context.self ? Role::kLeader : Role::kFollower;
  }

  bool is_replaced(const TrackedReplica& replica) const {
    return replica.term.reported_epoch >= 0 || context.freshness.is_fenced();
  }

  void take_up_duty(TrackedReplica& replica) {
    const PartitionState& state = replica.state;
    if (replica.term.role == Role::kLeader && !replica.awaits_files) leader.start(replica);
    const bool leads = state.leader == context.self && !is_replaced(replica);
    const bool has_epoch = leads && replica.term.role == Role::kLeader && replica.term.started;
    const ReplicaDuty duty{.leads = has_epoch || (leads && replica.term.role == Role::kVoter),
                           .writable = has_epoch && accepts_appends(state) && !replica.anticipates_hand_over(),
                           .enough_replicas = has_epoch && has_enough_replicas(state) && !is_cut_off(context, state),
                           .fsync = state.fsync,
                           .mode = state.mode,
                           .leader_epoch = replica.epoch(),
                           .epoch_start = replica.term.epoch_start};
    if (std::exchange(replica.duty, duty) != duty) context.host.role_changed(replica.key, duty);
  }

  void step(TrackedReplica& replica) {
    if (replica.awaits_files) return propose(replica, std::nullopt);
    std::optional<Kind> kind;
    switch (replica.term.role) {
      case Role::kNone:  // the controller reconciles all partitions, but in the order of their names
        if (context.host.activity_class(replica.key) < kBusyActivityClasses) propose(replica, Kind::kRestarted);
        return;
      case Role::kVoter:
        return propose(replica, step_voter(replica));
      case Role::kLeader:
        if (is_replaced(replica)) return propose(replica, std::nullopt);
        if (!replica.term.started) take_up_duty(replica);
        kind = leader.step(replica);
        confirmer.step(replica);
        break;
      case Role::kFollower:
        kind = follower.step(replica);
        break;
    }
    if (!kind && wants_repair(replica)) kind = Kind::kDamaged;
    if (!kind && wants_purge(replica)) kind = Kind::kRaisePurgeEnd;
    propose(replica, kind);
  }

  /// A vote describes a fsynced log, so that the winner still has it after a crash.
  std::optional<Kind> step_voter(TrackedReplica& replica) {
    if (!std::exchange(replica.term.started, true)) {
      context.table.await_fsync(replica, context.logs.sync(replica.key), true);
      replica.term.vote_by = context.now + context.settings.voter_wait;
    }
    const std::vector<ReplicaVote>& votes = replica.state.votes;
    if (!replica.term.synced || std::ranges::find(votes, context.self, &ReplicaVote::broker) != votes.end())
      return std::nullopt;
    // The longer log of a leader that has just resigned would win again.
    const bool abstains = replica.resigned_at && context.now < *replica.resigned_at + kAbstentionTime;
    if (!abstains && !context.withholds_vote(replica)) return Kind::kVote;
    context.table.push(List::kTimed, replica);
    return std::nullopt;
  }

  bool wants_purge(TrackedReplica& replica) const {
    if (replica.purge_wanted == kNoReplicaOffset) return false;
    replica.purge_wanted = std::min(replica.purge_wanted, replica.watermarks.high_watermark);
    if (replica.state.purge_end >= replica.purge_wanted.value) {
      replica.purge_wanted = kNoReplicaOffset;
      return false;
    }
    return replica.watermarks.fully_replicated >= replica.purge_wanted && may_raise_purge_end(replica.state);
  }

  bool wants_repair(TrackedReplica& replica) const {
    if (replica.damaged_at == kNoReplicaOffset) return false;
    if (replica.damaged_at < context.logs.view(replica.key).start) {
      replica.damaged_at = kNoReplicaOffset;
      return false;
    }
    return replica.term.started && can_spare_replica(replica.state, context.self);
  }

  void propose(TrackedReplica& replica, std::optional<Kind> kind) {
    const bool is_new = std::exchange(replica.proposal.kind, kind) != kind;
    if (!kind) return;
    const bool is_due = is_new || context.now >= replica.proposal.repeat_at;
    // These stay valid until the state changes, so they need no timer while they queue, as all replicas may.
    const bool stays_valid = kind == Kind::kRestarted || kind == Kind::kVote || kind == Kind::kChangeIsr;
    if (!is_due || !stays_valid) context.table.push(List::kTimed, replica);
    if (!is_due) return;
    replica.proposal.repeat_at = context.now + kReplicaRetryDelay;
    if (!leader.relay(replica, *kind)) context.table.push_proposer(replica, context.host);
  }

  void end_sessions(BrokerId peer) {
    shipper.disconnected(peer);
    pacer.disconnected(peer);
    for (auto& [key, replica] : context.table.all()) {
      leader.close_session(replica, peer);
      if (replica.term.role == Role::kVoter) context.table.push(List::kReview, replica);  // it may await this peer
      if (replica.state.leader != peer) continue;
      replica.term.session = 0;
      replica.proposal.relayed.reset();  // the next stream may come from another process
    }
  }

  /// Returns when to call it again.
  protocol::Instant review_contacts() {
    std::chrono::milliseconds silence_max = context.settings.silence_max;
    if (!context.brokers.has_feature(FeatureLevel::kFaultRecovery))  // an earlier release sends fewer heartbeats
      silence_max += context.settings.stream_timeout / kHeartbeatsPerStreamTimeout;
    const bool contacts_changed = context.contacts.advance(context.now, silence_max, context.brokers);
    const bool hears_majority = context.contacts.hears_majority();
    if (context.freshness.advance(context.now, hears_majority, silence_max, statuses.is_slow()) || contacts_changed) {
      for (auto& [key, replica] : context.table.all()) {
        if (replica.state.leader != context.self) continue;
        take_up_duty(replica);
        context.table.push(List::kReview, replica);
      }
    }
    return context.contacts.empty() ? protocol::Instant::max() : context.now + context.heartbeat_interval();
  }

  /// Handles heartbeats and timeouts, and returns when the next of them is due.
  protocol::Instant tend_streams(std::chrono::nanoseconds elapsed) {
    const protocol::Instant now = context.now;
    protocol::Instant next = now + context.settings.stream_timeout;
    BrokerIds silent;
    for (auto& [id, peer] : context.peers) {
      if (std::exchange(peer.heard, false)) peer.heard_at = now;
      if (now - peer.heard_at > context.settings.stream_timeout) silent.push_back(id);
      if (now >= peer.heartbeat_at) {
        statuses.send_heartbeat(id);
        peer.heartbeat_at = now + context.heartbeat_interval();
      }
      next = std::min(next, peer.heartbeat_at);
      peer.blocked += std::exchange(peer.was_blocked, peer.is_blocked) ? elapsed : -elapsed / kStreamBlockDecayDivisor;
      peer.blocked = std::clamp<std::chrono::nanoseconds>(peer.blocked, {}, 2 * kStreamBlockMax);
      if (peer.is_blocked && peer.blocked < kStreamBlockMax)
        next = std::min(next, now + kStreamBlockMax - peer.blocked);
    }
    for (const BrokerId id : silent) {
      context.peers.erase(id);
      end_sessions(id);
      context.host.close(id, "heartbeat timeout");
    }
    return next;
  }

  static bool receive(BrokerId /*peer*/, const StreamHello& /*hello*/) { return true; }
  static bool receive(BrokerId /*peer*/, const StreamHeartbeat& /*heartbeat*/) { return true; }
  static bool receive(BrokerId /*peer*/, const StreamClock& /*clock*/) { return true; }
  bool receive(BrokerId peer, const StreamConfirm& request) { return confirmer.receive(peer, request); }
  bool receive(BrokerId peer, const StreamConfirmed& response) { return confirmer.receive(peer, response); }

  bool receive(BrokerId peer, const StreamStatus& status) {
    statuses.receive(peer, status);
    return true;
  }

  bool receive(BrokerId /*peer*/, const StreamNewEpoch& news) {
    TrackedReplica* replica = context.table.find(news.session.key);
    if (replica == nullptr || replica->state.leader != context.self ||
        news.session.leader_epoch <= replica->state.leader_epoch)
      return true;
    if (news.session.leader_epoch > replica->term.reported_epoch) {
      replica->term.reported_leader = news.leader;
      replica->term.reported_epoch = news.session.leader_epoch;
      ++report_count;
    }
    context.freshness.replaced_in(news.metadata_version);
    take_up_duty(*replica);
    return true;
  }

  bool receive(BrokerId peer, const StreamChunkEnd& chunk) {
    pacer.chunk_ended(peer, chunk);
    return true;
  }

  bool receive(BrokerId peer, const StreamChunkAck& ack) {
    shipper.chunk_acknowledged(peer, ack.traffic);
    return true;
  }

  /// A message about a partition counts only if both brokers see the same leader epoch in their metadata.
  template <class Message>
  bool receive(BrokerId peer, const Message& message) {
    TrackedReplica* replica = context.table.find(message.session.key);
    constexpr bool kIsForLeader = requires { leader.receive(*replica, peer, message); };
    if (replica == nullptr) return true;
    if (!kIsForLeader && message.session.leader_epoch < replica->state.leader_epoch)
      statuses.send_new_epoch(peer, *replica);
    if (message.session.leader_epoch != replica->state.leader_epoch) return true;
    if constexpr (std::is_same_v<Message, StreamHandOver>) {
      if (replica->term.role == Role::kLeader) {
        leader.anticipate_hand_over(*replica, peer, message.partition_epoch);
        take_up_duty(*replica);
      }
    }
    if constexpr (kIsForLeader) {
      leader.receive(*replica, peer, message);
    } else {
      if (replica->term.role != Role::kFollower || replica->state.leader != peer || replica->awaits_files) return true;
      const bool in_session = std::is_same_v<Message, StreamOpen> || message.session.number == replica->term.session;
      if (!in_session || message.session.number == 0) return true;
      const protocol::Result<void> applied = follower.receive(*replica, message);
      check_follower_order(*replica);
      if (applied.has_value()) return true;
      if (applied.error() == storage::StorageErrc::not_yet) return !blocks_stream(*replica);
      follower.abandon_session(*replica);
    }
    return true;
  }

  /// Pauses the replica if its stream may not wait for it. With a single log, waiting for a member of the ISR holds up
  /// nothing that could have been stored.
  bool blocks_stream(TrackedReplica& replica) {
    if (context.peers.at(replica.state.leader).blocked < kStreamBlockMax) return true;
    if (has_broker(replica.state.isr, context.self) && !context.table.has_several_logs()) return true;
    follower.suspend_session(replica, kSessionPause);
    return false;
  }

  /// The proposal that the replica's leader has asked it to commit, if any.
  std::optional<ReplicaProposal> take_relayed(TrackedReplica& replica) const {
    const auto request = std::exchange(replica.proposal.relayed, std::nullopt);
    const auto sender = context.peers.find(replica.state.leader);
    if (!request || sender == context.peers.end()) return std::nullopt;
    return ReplicaProposal{.key = replica.key,
                           .kind = request->is_drained ? Kind::kDrained : Kind::kHandOver,
                           .sender = {sender->first, sender->second.epoch},
                           .leader_epoch = replica.state.leader_epoch,
                           .partition_epoch = request->partition_epoch,
                           .successor = context.self,
                           .leaves_isr = request->leaves_isr};
  }
};

Replicator::Replicator(BrokerId self, BrokerEpoch epoch, ReplicaLogs& logs, ReplicaFiles& files, ReplicatorHost& host,
                       const BrokerStatuses& brokers)
    : parts_(new Parts{{self, epoch, logs, files, host, brokers}}) {}

Replicator::~Replicator() = default;

void Replicator::configure(const ReplicatorSettings& settings) { parts_->context.settings = settings; }

protocol::Instant Replicator::flush(protocol::Instant now) {
  ReplicaTable& table = parts_->context.table;
  // While this process was paused, its disk's threads were too.
  const auto elapsed =
      std::min<std::chrono::nanoseconds>(now - std::exchange(parts_->context.now, now), 2 * kHeartbeatIntervalMax);
  parts_->statuses.compare_disks(elapsed);
  parts_->stalls.advance(elapsed);
  protocol::Instant next = parts_->tend_streams(elapsed);
  next = std::min({next, parts_->pacer.flush(), parts_->review_contacts()});
  if (now >= parts_->tick_at) {
    table.wake(Parts::List::kTimed, kReplicasPerTickMax);
    parts_->tick_at = now + kReplicaTick;
  }
  table.wake(Parts::List::kReview, kReplicasReviewedPerFlushMax);
  for (table.release_waits(); !table.empty(Parts::List::kChanged); table.release_waits())
    while (TrackedReplica* replica = table.pop(Parts::List::kChanged)) parts_->step(*replica);
  next = std::min(next, parts_->shipper.flush());
  if (!table.empty(Parts::List::kReview)) return now;
  return table.empty(Parts::List::kTimed) ? next : std::min(next, parts_->tick_at);
}

void Replicator::report_membership(const MembershipReport& membership) { parts_->context.freshness.report(membership); }

void Replicator::update(const ReplicaKey& key, const PartitionState& state, storage::Offset committed,
                        storage::LeaderEpoch lossy_epoch) {
  ReplicatorContext& context = parts_->context;
  const auto [entry, is_new] = context.table.all().try_emplace(key);
  TrackedReplica& replica = entry->second;
  if (!is_new && state.partition_epoch <= replica.state.partition_epoch) return;

  const Parts::Role role = parts_->role_in(state);
  const bool new_term = is_new || role != replica.term.role || state.leader_epoch != replica.state.leader_epoch;
  const BrokerId former_leader = replica.state.leader;
  replica.key = key;
  replica.state = state;
  replica.lossy_epoch = lossy_epoch;
  if (new_term && replica.proposal.kind == Parts::Kind::kResign) replica.resigned_at = context.now;
  replica.proposal = {};
  parts_->statuses.send_new_epoch(former_leader, replica);  // an idle leader sends nothing that could be answered
  for (const BrokerId broker : state.replicas)
    if (broker != context.self) context.contacts.watch(broker);
  if (new_term) {
    if (replica.term.copy == TrackedReplica::Copy::kReceiving) context.files.drop_copy(key);
    replica.term = {.role = role};
    context.table.forget_durability(replica);
  }
  context.table.changed(replica);
  if (is_new) {
    const ReplicaLogView log = context.logs.view(key);
    replica.awaits_files = context.files.resume_install(key);
    context.publish(replica, {replica.awaits_files ? log.start : std::clamp(committed, log.start, log.end)});
  }
  parts_->take_up_duty(replica);
  parts_->statuses.announce_hand_over(replica);
  if (new_term) context.publish(replica, {replica.watermarks.high_watermark});
}

void Replicator::remove(const ReplicaKey& key) {
  parts_->context.files.drop_copy(key);
  parts_->context.table.all().erase(key);
}

std::vector<ReplicaProposal> Replicator::take_proposals(std::size_t count_max) {
  ReplicatorContext& context = parts_->context;
  std::vector<ReplicaProposal> proposals;
  while (proposals.size() < count_max) {
    TrackedReplica* replica = context.table.pop_proposer();
    if (replica == nullptr) break;
    context.table.push(Parts::List::kTimed, *replica);
    if (auto relayed = parts_->take_relayed(*replica)) {
      proposals.push_back(*std::move(relayed));
      continue;  // its own proposal, if any, is repeated later
    }
    if (!replica->proposal.kind) continue;
    if (replica->proposal.kind == Parts::Kind::kRaisePurgeEnd &&
        replica->watermarks.fully_replicated < replica->purge_wanted)
      continue;
    const ReplicaLogView log = context.logs.view(replica->key);
    LeaderRefusal refusal = replica->term.refusal;
    if (lacks_lost_records(log, replica->state.refusal)) refusal.divergent_epoch = log.last_epoch().value;
    proposals.push_back({.key = replica->key,
                         .kind = *replica->proposal.kind,
                         .sender = {context.self, context.epoch},
                         .leader_epoch = replica->state.leader_epoch,
                         .partition_epoch = replica->state.partition_epoch,
                         .isr = replica->proposal.isr,
                         .vote = {context.self, log.last_epoch().value, log.end.value},
                         .refusal = refusal,
                         .purge_end = replica->watermarks.fully_replicated.value,
                         .successor = replica->proposal.successor});
    if (proposals.back().kind == Parts::Kind::kResign) proposals.back().unreachable = context.contacts.lost();
  }
  return proposals;
}

bool Replicator::has_proposals() const { return parts_->context.table.has_proposers(); }

void Replicator::connected(BrokerId peer, BrokerEpoch epoch) {
  parts_->context.peers[peer] = {.epoch = epoch};
  parts_->end_sessions(peer);
}

void Replicator::disconnected(BrokerId peer) {
  if (parts_->context.peers.erase(peer) > 0) parts_->end_sessions(peer);
}

bool Replicator::receive(BrokerId peer, const StreamMessage& message) {
  const auto stream = parts_->context.peers.find(peer);
  if (stream == parts_->context.peers.end()) return true;
  stream->second.heard = true;
  parts_->context.contacts.heard(peer);
  stream->second.is_blocked = !std::visit([&](const auto& each) { return parts_->receive(peer, each); }, message);
  return !stream->second.is_blocked;
}

void Replicator::probed(BrokerId peer, bool responded) { parts_->context.contacts.probed(peer, responded); }

void Replicator::appended(const ReplicaKey& key, const ReplicaBatch& batch, storage::LogPosition position) {
  ReplicaTable& table = parts_->context.table;
  TrackedReplica* replica = table.find(key);
  protocol::check(replica != nullptr && replica->duty.writable, "only a writable leader appends");
  protocol::check(batch.base == replica->term.end, "every append of a leader is reported");
  replica->term.end = batch.end;
  table.await_write(*replica, position, parts_->context.has_quick_member(replica->state) ? batch.bytes.size() : 0);
  parts_->shipper.appended(*replica, batch, position);
}

void Replicator::trimmed(const ReplicaKey& key) {
  if (TrackedReplica* replica = parts_->context.table.find(key)) parts_->leader.trimmed(*replica);
}

void Replicator::progressed(storage::LogPosition written, storage::LogPosition synced) {
  parts_->context.table.progressed(written, synced);
}

void Replicator::report_stall(std::chrono::nanoseconds stall) { parts_->stalls.report(stall); }

void Replicator::probe_finished() { parts_->stalls.probe_finished(); }

void Replicator::read_finished(std::uint64_t read_id, std::span<const CatchUpBatches> results) {
  parts_->shipper.read_finished(read_id, results);
}

void Replicator::files_finished(const ReplicaKey& key, const ReplacedFrom& outcome) {
  if (TrackedReplica* replica = parts_->context.table.find(key)) parts_->follower.files_finished(*replica, outcome);
}

bool Replicator::damaged(const ReplicaKey& key, storage::Offset offset) {
  TrackedReplica* replica = parts_->context.table.find(key);
  return replica != nullptr && parts_->context.table.note_damage(*replica, offset);
}

void Replicator::set_full(const ReplicaKey& key, bool is_full) {
  TrackedReplica* replica = parts_->context.table.find(key);
  if (replica == nullptr || std::exchange(replica->is_full, is_full) == is_full) return;
  if (replica->term.role == Parts::Role::kFollower) parts_->follower.space_changed(*replica);
}

void Replicator::request_purge(const ReplicaKey& key, storage::Offset end) {
  ReplicatorContext& context = parts_->context;
  TrackedReplica* replica = context.table.find(key);
  if (replica == nullptr || !context.brokers.has_feature(FeatureLevel::kFaultRecovery)) return;
  if (end.value <= replica->state.purge_end || replica->purge_wanted != kNoReplicaOffset) return;
  // The first value must also cover what replicas removed before the metadata recorded it.
  replica->purge_wanted = replica->state.purge_end < 0 ? replica->watermarks.high_watermark : end;
  context.table.changed(*replica);
}

ReplicatorHealth Replicator::health() const {
  const MetadataFreshness& freshness = parts_->context.freshness;
  const StatusExchange& statuses = parts_->statuses;
  return {freshness.state(),
          freshness.reconnect_count(),
          statuses.is_slow(),
          statuses.is_impaired(),
          parts_->report_count,
          statuses.presumed_dead(),
          parts_->stalls.stalls_alone(),
          statuses.longest_wait(),
          statuses.longest_peer_wait()};
}

std::vector<ReportedLeader> Replicator::reported_leaders() const {
  std::vector<ReportedLeader> leaders;
  for (const auto& [key, replica] : parts_->context.table.all())
    if (replica.term.reported_epoch >= 0)
      leaders.push_back({key, replica.term.reported_leader, replica.term.reported_epoch});
  return leaders;
}

EpochConfirmer& Replicator::confirmer() { return parts_->confirmer; }

const PeerContacts& Replicator::contacts() const { return parts_->context.contacts; }

std::optional<storage::Offset> Replicator::follower_end(const ReplicaKey& key, BrokerId follower) const {
  TrackedReplica* replica = parts_->context.table.find(key);
  const FollowerProgress* progress = replica != nullptr ? replica->find_follower(follower) : nullptr;
  if (progress == nullptr || progress->acked_end == kNoReplicaOffset) return std::nullopt;
  return progress->acked_end;
}

std::int64_t Replicator::lag(const ReplicaKey& key) const {
  const TrackedReplica* replica = parts_->context.table.find(key);
  if (replica == nullptr) return 0;
  return std::max<std::int64_t>(replica->term.leader_high_watermark.value - replica->term.end.value, 0);
}

}  // namespace braid::broker
