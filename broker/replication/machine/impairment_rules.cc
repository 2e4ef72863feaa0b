#include "broker/replication/machine/impairment_rules.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/replication/machine/limits.h"
#include "broker/replication/protocol/recovery_rules.h"
#include "broker/replication/protocol/slow_replicas.h"

namespace braid::broker {
namespace {

/// Null unless the peer is heard, and has sent a status on its current stream.
const StreamStatus* status_of(const ReplicatorContext& context, BrokerId peer) {
  const auto found = context.peers.find(peer);
  if (found == context.peers.end() || context.contacts.is_silent(peer)) return nullptr;
  const auto& status = found->second.status;
  return status ? &*status : nullptr;
}

std::int32_t slow_latency_of(const ReplicatorContext& context, const TrackedReplica& replica, BrokerId broker) {
  if (broker == context.self) return context.table.slow_latency_ms(replica);
  const auto follower = std::ranges::find(replica.term.followers, broker, &FollowerProgress::broker);
  return follower == replica.term.followers.end() ? 0 : follower->slow_latency_ms;
}

/// The broker's longest recent wait for its disk. It is negative if there was none, and unset if the broker is not
/// heard.
std::optional<std::int64_t> recent_latency_ms(const ReplicatorContext& context, const TrackedReplica& replica,
                                              BrokerId broker) {
  const StreamStatus* const status = status_of(context, broker);
  if (status == nullptr && broker != context.self) return std::nullopt;
  const DiskLatencies latencies = status != nullptr ? status->latencies : context.table.latencies();
  return replica.state.fsync ? latencies.fsync_ms : latencies.write_ms;
}

/// The recent latencies count as well. The broker's disk may have become slow only just after the other one, and a disk
/// counts as slow for a while after it has recovered.
bool is_much_faster(const ReplicatorContext& context, const TrackedReplica& replica, BrokerId broker, BrokerId slow) {
  const std::optional<std::int64_t> latency_ms = recent_latency_ms(context, replica, broker);
  if (!latency_ms || slow_latency_of(context, replica, broker) > 0) return false;
  const std::int64_t slow_ms = recent_latency_ms(context, replica, slow).value_or(-1);
  if (slow_ms >= 0 && 2 * slow_ms < kSlowLatencyMin.count()) return false;
  return kSlowLatencyFactor * std::max<std::int64_t>(*latency_ms, 0) < slow_latency_of(context, replica, slow);
}

bool can_take_over(const ReplicatorContext& context, const PartitionState& state, const FollowerProgress& follower) {
  return has_broker(state.isr, follower.broker) && !context.brokers.status(follower.broker).stopping &&
         is_verified(state, follower.broker) && !has_broker(state.removing, follower.broker) &&
         follower.acked_start != kNoReplicaOffset;
}

}  // namespace

bool can_do_without(const ReplicatorContext& context, const TrackedReplica& replica, BrokerIds members, BrokerId slow) {
  std::erase_if(members, [&](BrokerId id) {
    return id == slow || context.brokers.status(id).stopping || !is_much_faster(context, replica, id, slow);
  });
  return !has_broker(replica.state.adding, slow) && meets_isr_floor(replica.state, members);
}

// A reassignment or a change of the mode may wait for this very replica.
bool keeps_out_slow_follower(const ReplicatorContext& context, const TrackedReplica& replica,
                             const FollowerProgress& follower) {
  const PartitionState& state = replica.state;
  if (follower.slow_latency_ms == 0 || state.phase == PartitionPhase::kReconfiguring ||
      has_broker(state.adding, follower.broker))
    return false;
  BrokerIds staying = state.isr;
  std::erase_if(staying, [&](BrokerId id) { return context.brokers.status(id).stopping; });
  return meets_isr_floor(state, staying);
}

BrokerId better_leader(ReplicatorContext& context, TrackedReplica& replica) {
  const PartitionState& state = replica.state;
  const bool is_slow = context.table.slow_latency_ms(replica) > 0;
  const BrokerIds& lost = context.contacts.lost_routes();
  const bool is_unreachable = !lost.empty() && context.contacts.reaches_no_broker();
  // With two broken links, all replicas of a coordinator may be out of reach, so moving the coordinator is not enough.
  const bool lacks_route = lost.size() >= (context.host.hosts_coordinator(replica.key) ? 1U : 2U);
  if ((!is_slow && !is_unreachable && !lacks_route) || state.phase != PartitionPhase::kServing ||
      state.isr.size() < 2 || !context.brokers.has_feature(FeatureLevel::kPartialFailures))
    return kNoBroker;
  context.table.push(ReplicaTable::List::kTimed, replica);
  const auto unreachable = std::ranges::count_if(lost, [&](BrokerId id) { return context.host.leads_partitions(id); });
  BrokerId better_connected = kNoBroker;
  for (const BrokerId broker : state.replicas) {
    const FollowerProgress* const follower = replica.find_follower(broker);
    const StreamStatus* const status = status_of(context, broker);
    if (follower == nullptr || status == nullptr || !can_take_over(context, state, *follower)) continue;
    // Reachability comes first in all cases, so that they never undo each other.
    if (status->reaches_no_broker) continue;
    const std::int32_t unreachable_there = status->unreachable_leaders % kHeldDownLeaders;
    if (is_unreachable || (lacks_route && unreachable_there < unreachable)) {
      better_connected = broker;
      if (status->unreachable_leaders < kHeldDownLeaders) break;  // one that is held down is the last resort
    } else if (is_slow && better_connected == kNoBroker && unreachable_there <= unreachable &&
               is_much_faster(context, replica, broker, context.self)) {
      return broker;
    }
  }
  if (better_connected != kNoBroker) context.held_until = context.now + kRouteHoldDown * context.settings.silence_max;
  return better_connected;
}

bool is_cut_off(const ReplicatorContext& context, const PartitionState& state) {
  if (context.freshness.state() != Freshness::kUnknown || state.mode == ReplicationMode::kAsync) return false;
  PartitionState heard = state;
  if (std::erase_if(heard.isr, [&](BrokerId id) { return context.contacts.is_silent(id); }) == 0) return false;
  return state.mode == ReplicationMode::kSync || !has_enough_replicas(heard);
}

}  // namespace braid::broker
