#include "broker/cluster/testing/cluster_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/cluster/testing/service_promise.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

/// More than a day, so it is a gap. Three of them stay below the retention of offsets and transactional ids.
constexpr std::chrono::hours kLongFaultDuration{50};
/// A broker takes a smaller error for a short downtime, and retention.md says that records can then expire early.
constexpr std::chrono::hours kClockAheadError{30};
/// With an hour or more, a broker would reject the clients' timestamps.
constexpr std::chrono::seconds kClockBehindError{-40};
constexpr std::chrono::seconds kTimeForFailover{5};
/// The failovers around the days of an absence, and the time since the broker last saved its clock.
constexpr std::chrono::hours kAbsenceOverheadMax{1};
constexpr int kPartitionsPerReassignment = 3;

/// Only such a broker can tell one that returns that the cluster has had no gap.
bool has_broker_that_keeps_running(const FaultPlan& plan, std::int32_t broker_count) {
  using enum ClusterFaultKind;
  constexpr std::array kStops = {kEmptiedDisk, kCleanStop, kKill, kPowerLoss, kLongAbsence};
  std::set<HostId> stopped;
  for (const ClusterFault& fault : plan.faults) {
    if (fault.kind == kClusterCrash) return false;
    if (std::ranges::count(kStops, fault.kind) > 0) stopped.insert(fault.broker);
  }
  return std::ssize(stopped) < broker_count;
}

}  // namespace

void ClusterFaults::skip_long_fault() {
  const ClusterFault& fault = plan_.faults.front();
  count_event(fault.name(), fault.text());
  apply_faults_at(0ms);
  if (fault.kind == ClusterFaultKind::kLongAbsence) {
    cluster_.machines.at(fault.broker).kill();
    pass_time(kTimeForFailover);
    // Both clocks of the others advance, so they have no gap. Their leases and connections time out once.
    suspend_threads(kLongFaultDuration);
    pass_time(2 * kTimeForFailover);
  } else {
    crash_all();
    pass_time(kTimeForFailover);  // for the leases to end
    cluster_.calendar.broker_stopped();
    cluster_.calendar.skip(std::chrono::milliseconds(kLongFaultDuration).count());
    cluster_.calendar.broker_starts();
    for (const auto& [id, machine] : cluster_.machines) down_since_outage_.insert(id);
  }
}

void ClusterFaults::inject() {
  std::set<std::chrono::milliseconds> changes = {0ms};
  for (const ClusterFault& fault : plan_.faults) changes.insert({fault.begin, fault.end});
  for (std::chrono::milliseconds now = 0ms; const std::chrono::milliseconds time : changes) {
    pass_time(time - std::exchange(now, time));
    if (has_violations()) return;
    for (const ClusterFault& fault : plan_.faults) {
      if (fault.begin == time && !fault.is_long()) begin(fault);
      if (fault.end == time) trace_event(fmt::format("end of {}: {}", fault.name(), fault.text()));
    }
    apply_faults_at(time);
    cluster_.progress.set_pause_max(promised_pause_max(cluster_.scenario, plan_, time));
  }
  // A broker's downtime lasts until its own start, which may be as late as now.
  const ClusterFaultKind first = plan_.faults.front().kind;
  if (first == ClusterFaultKind::kLongOutage) cluster_.calendar.tolerate_gap(changes.rbegin()->count());
  if (first == ClusterFaultKind::kLongAbsence && !has_broker_that_keeps_running(plan_, cluster_.scenario.broker_count))
    cluster_.calendar.tolerate_gap((kLongFaultDuration + kAbsenceOverheadMax + *changes.rbegin()).count());
  cluster_.calendar.broker_serves();
}

/// What happens once, when a fault begins.
void ClusterFaults::begin(const ClusterFault& fault) {
  using enum ClusterFaultKind;
  count_event(fault.name(), fault.text());
  if (silences_a_machine(fault)) cluster_.progress.note_silent_machine();
  BrokerMachine& machine = cluster_.machines.at(fault.broker);
  if (fault.kind == kCleanStop) machine.stop();
  if (fault.kind == kKill) machine.kill();
  if (fault.kind == kPowerLoss) machine.cut_power();
  if (fault.kind == kEmptiedDisk) machine.replace_disk();
  if (fault.kind == kClusterCrash) crash_all();
  if (fault.kind == kReassignment)
    operators_.emplace_back("operator", cluster_.network, kClientHost).start_thread([this] { reassign_partitions(); });
}

void ClusterFaults::crash_all() {
  const bool cuts_power = cluster_.scenario.flush_mode == "sync" && cluster_.random.chance(1, 2);
  for (auto& [id, machine] : cluster_.machines) cuts_power ? machine.cut_power() : machine.kill();
}

void ClusterFaults::reassign_partitions() {
  constexpr std::array kTopics = {kSourceTopic, kCopiesTopic,         kBriefTopic,
                                  kDailyTopic,  "__consumer_offsets", "__transaction_state"};
  NetworkClient client(*SimulatedProcess::own(), cluster_.context);
  storage::SplitMix& random = cluster_.random;
  const std::uint64_t broker_count = cluster_.machines.size();
  for (int count = 0; count < kPartitionsPerReassignment; ++count) {
    std::vector<HostId> replicas;
    while (std::ssize(replicas) < kSimulatedReplicationFactor) {
      const auto broker = static_cast<HostId>(1 + random.below(broker_count));
      if (std::ranges::count(replicas, broker) == 0) replicas.push_back(broker);
    }
    const char* const topic = kTopics.at(random.below(kTopics.size()));
    ClusterAdmin(client).reassign({topic, static_cast<std::int32_t>(random.below(broker_count))}, replicas);
  }
}

/// The state of the world follows from the faults that are active, so overlapping ones cannot undo each other.
void ClusterFaults::apply_faults_at(std::chrono::milliseconds time) {
  std::map<HostId, MachineState> states;
  bool has_etcd_outage = false;
  cluster_.network.repair_links();
  for (const ClusterFault& fault : plan_.faults) {
    if (time < fault.begin || time >= fault.end) continue;
    apply(fault, states);
    has_etcd_outage = has_etcd_outage || fault.kind == ClusterFaultKind::kEtcdOutage;
  }
  cluster_.etcd.set_has_leader(!has_etcd_outage);
  for (auto& [id, machine] : cluster_.machines) machine.set_state(states[id]);
  for (const auto& [id, state] : states) {
    if (state.is_down || down_since_outage_.erase(id) == 0 || state.clock_error != kClockBehindError) continue;
    cluster_.calendar.measure_gap_short(std::chrono::milliseconds(-kClockBehindError).count());
  }
}

void ClusterFaults::apply(const ClusterFault& fault, std::map<HostId, MachineState>& states) {
  using enum ClusterFaultKind;
  using enum MemoryNetwork::LinkState;
  MachineState& state = states[fault.broker];
  switch (fault.kind) {
    case kCutLink:
      return cluster_.network.damage_link(fault.broker, fault.peer, kCut);
    case kLossyLinks:
      return damage_links_to_peers(fault.broker, kLossy);
    case kCutFromPeers:
      return damage_links_to_peers(fault.broker, kCut);
    case kCutFromBoth:
      damage_links_to_peers(fault.broker, kCut);
      [[fallthrough]];
    case kCutFromEtcd:
      return cluster_.network.damage_link(fault.broker, kEtcdHost, kCut);
    case kSlowDisk:
      state.sync_delay = fault.sync_delay;
      return;
    case kHungDisk:
      state.is_disk_hung = true;
      return;
    case kFullDisk:
      state.is_disk_full = true;
      return;
    case kEmptiedDisk:
    case kCleanStop:
    case kKill:
    case kPowerLoss:
    case kLongAbsence:
      state.is_down = true;
      return;
    case kPause:
      state.is_paused = true;
      return;
    case kClockAhead:
      state.clock_error += kClockAheadError;
      return;
    case kClockBehind:
      state.clock_error += kClockBehindError;
      return;
    case kClusterCrash:
    case kLongOutage:
      for (const auto& [id, machine] : cluster_.machines) states[id].is_down = true;
      return;
    case kEtcdOutage:
    case kReassignment:
      return;
  }
}

void ClusterFaults::damage_links_to_peers(HostId broker, MemoryNetwork::LinkState state) {
  for (const auto& [peer, machine] : cluster_.machines)
    if (peer != broker) cluster_.network.damage_link(broker, peer, state);
}

}  // namespace braid::broker
