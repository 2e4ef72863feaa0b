#include "broker/cluster/testing/service_promise.h"

#include <algorithm>
#include <vector>

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kFailoverPauseMax{10};

bool affects_only(const ClusterFault& fault, HostId broker) {
  if (fault.kind == ClusterFaultKind::kClusterCrash || fault.kind == ClusterFaultKind::kLongOutage) return false;
  return fault.broker == broker || (fault.kind == ClusterFaultKind::kCutLink && fault.peer == broker);
}

/// Each partition has three replicas, so a healthy majority is left only if one broker accounts for all faults. Those
/// that have ended count too, because their brokers may not have caught up yet.
bool must_serve(const ClusterScenario& scenario, std::vector<ClusterFault> begun, std::chrono::milliseconds time) {
  using enum ClusterFaultKind;
  const auto is_active = [&](const ClusterFault& fault) { return fault.end > time; };
  const auto has_active = [&](ClusterFaultKind kind) {
    return std::ranges::any_of(begun, [&](const ClusterFault& each) { return each.kind == kind && is_active(each); });
  };
  if (std::ranges::none_of(begun, is_active)) return true;
  if (has_active(kLossyLinks)) return false;
  const bool lacks_etcd = has_active(kEtcdOutage);
  std::erase_if(begun, [](const ClusterFault& fault) { return fault.kind == kEtcdOutage; });
  if (begun.empty()) return true;
  // In async mode, writes wait for the leader to return.
  if (lacks_etcd || scenario.replication_mode == "async") return false;
  for (HostId broker = 1; broker <= scenario.broker_count; ++broker)
    if (std::ranges::all_of(begun, [&](const ClusterFault& fault) { return affects_only(fault, broker); })) return true;
  return false;
}

}  // namespace

bool silences_a_machine(const ClusterFault& fault) {
  using enum ClusterFaultKind;
  return fault.kind == kPause || fault.kind == kPowerLoss || fault.kind == kClusterCrash;
}

std::optional<std::chrono::milliseconds> promised_pause_max(const ClusterScenario& scenario, const FaultPlan& plan,
                                                            std::chrono::milliseconds time) {
  std::vector<ClusterFault> begun = plan.faults;
  std::erase_if(begun, [&](const ClusterFault& fault) {
    return fault.begin > time || fault.kind == ClusterFaultKind::kReassignment;
  });
  if (!must_serve(scenario, begun, time)) return std::nullopt;
  if (std::ranges::none_of(begun, silences_a_machine)) return kFailoverPauseMax;
  return kFailoverPauseMax + scenario.timeouts.request + scenario.timeouts.connection_setup;
}

}  // namespace braid::broker
