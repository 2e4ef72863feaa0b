#include "broker/replication/machine/status_exchange.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "broker/replication/machine/limits.h"

namespace braid::broker {
namespace {

std::chrono::milliseconds longest_wait_of(const DiskLatencies& latencies) {
  return std::chrono::milliseconds(std::max({latencies.write_ms, latencies.fsync_ms, 0}));
}

}  // namespace

void StatusExchange::send_heartbeat(BrokerId peer) const {
  if (!is_enabled()) {
    if (context_.host.unsent_bytes(peer) == 0) context_.host.send(peer, StreamHeartbeat{});
    return;
  }
  // A busy stream gets it too. The stream's timeout bounds how many of them can queue.
  const auto leads = [&](BrokerId id) { return context_.host.leads_partitions(id); };
  const auto unreachable = static_cast<std::int32_t>(std::ranges::count_if(context_.contacts.unreachable(), leads));
  const std::int32_t penalty = context_.now < context_.held_until ? kHeldDownLeaders : 0;
  context_.host.send(peer, StreamStatus{context_.freshness.version(), !context_.brokers.status(peer).alive,
                                        stalls_.latencies(), unreachable + penalty, context_.contacts.cannot_call(peer),
                                        context_.contacts.reaches_no_broker(),
                                        context_.contacts.overdue(context_.heartbeat_interval())});
}

void StatusExchange::receive(BrokerId peer, const StreamStatus& status) {
  ReplicatorContext::Peer& sender = context_.peers.at(peer);
  sender.status = status;
  sender.status_at = context_.now;
  context_.contacts.set_peer_cannot_call(peer, status.cannot_call_receiver);
  if (status.receiver_is_fenced) context_.freshness.fenced_in(status.metadata_version);
}

void StatusExchange::send_new_epoch(BrokerId former_leader, const TrackedReplica& replica) const {
  if (replica.state.leader != former_leader && context_.peers.contains(former_leader) && is_enabled())
    context_.host.send(former_leader,
                       StreamNewEpoch{replica.session(0), context_.freshness.version(), replica.state.leader});
}

void StatusExchange::announce_hand_over(const TrackedReplica& replica) const {
  const PartitionState& state = replica.state;
  if (state.successor == context_.self && replica.term.session != 0 && is_enabled())
    context_.host.send(state.leader, StreamHandOver{replica.session(replica.term.session), state.partition_epoch});
}

void StatusExchange::compare_disks(std::chrono::nanoseconds elapsed) {
  const DiskLatencies own = context_.table.latencies();
  const auto is_quicker = [](std::int64_t peer_ms, std::int64_t own_ms) {
    return kSlowLatencyFactor * peer_ms <= std::max(own_ms, kSlowLatencyMin.count());
  };
  for (auto& [id, peer] : context_.peers) {
    peer.writes_quickly = peer.status && is_quicker(peer.status->latencies.write_ms, own.write_ms);
    peer.fsyncs_quickly = peer.status && is_quicker(peer.status->latencies.fsync_ms, own.fsync_ms);
  }
  if (!context_.table.time_waits(elapsed, peer_latencies(false), peer_latencies(true), context_.settings)) return;
  slow_since_ = context_.table.has_slow_log() ? std::optional(slow_since_.value_or(context_.now)) : std::nullopt;
  for (auto& [key, replica] : context_.table.all()) context_.table.changed(replica);
}

std::chrono::milliseconds StatusExchange::longest_wait() const {
  return longest_wait_of(context_.table.has_several_logs() ? DiskLatencies{} : context_.table.latencies());
}

std::chrono::milliseconds StatusExchange::longest_peer_wait() const {
  std::chrono::milliseconds longest{0};
  for (const auto& [id, peer] : context_.peers)
    if (peer.status) longest = std::max(longest, longest_wait_of(peer.status->latencies));
  return longest;
}

bool StatusExchange::is_impaired() const {
  const bool has_been_slow =
      slow_since_ && context_.now - *slow_since_ >= kSlowImpairmentDelay * context_.settings.slow_time;
  return (has_been_slow || !context_.contacts.lost_routes().empty() || context_.now < context_.held_until) &&
         is_enabled();
}

// It takes a second witness to tell a dead broker from a broken link. One that has registered as isolated is alive.
BrokerIds StatusExchange::presumed_dead() const {
  const BrokerIds overdue = context_.contacts.overdue(context_.heartbeat_interval());
  if (overdue.empty()) return {};
  BrokerIds ids = overdue;
  std::erase_if(
      ids, [&](BrokerId id) { return context_.brokers.status(id).isolated || context_.contacts.is_long_overdue(id); });
  bool has_witness = false;
  for (const auto& [witness, peer] : context_.peers) {
    if (!peer.status || has_broker(overdue, witness) || !context_.brokers.status(witness).alive) continue;
    has_witness = true;
    const BrokerIds& overdue_there = peer.status->overdue;
    std::erase_if(ids, [&](BrokerId id) { return !has_broker(overdue_there, id); });
  }
  return has_witness ? ids : BrokerIds{};
}

// Without a peer's latency no log becomes slow, so nothing about slow logs is sent below the feature level.
LogLatency::Peers StatusExchange::peer_latencies(bool of_fsyncs) const {
  LogLatency::Peers lowest;
  for (const auto& [id, peer] : context_.peers) {
    const LogLatency::Duration status_age = context_.now - peer.status_at;
    if (!peer.status || status_age > kLatencyPeriod) continue;
    const DiskLatencies& reported = peer.status->latencies;
    const LogLatency::Duration latency = std::chrono::milliseconds(of_fsyncs ? reported.fsync_ms : reported.write_ms);
    const std::chrono::milliseconds age(of_fsyncs ? reported.fsync_age_ms : reported.write_age_ms);
    if (latency.count() < 0) continue;
    lowest.fastest = std::min(lowest.fastest.value_or(latency), latency);
    if (age.count() >= 0 && 2 * (age + status_age) <= context_.settings.slow_time)
      lowest.fastest_active = std::min(lowest.fastest_active.value_or(latency), latency);
  }
  return is_enabled() ? lowest : LogLatency::Peers{};
}

}  // namespace braid::broker
