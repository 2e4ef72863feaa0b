#pragma once

#include <chrono>
#include <optional>

#include "broker/cluster/testing/fault_plan.h"

namespace braid::broker {

/// Clients notice a machine that stops responding only through their own timeouts.
bool silences_a_machine(const ClusterFault& fault);

/// For how long clients may pause from this time of an episode on, according to docs/operations/failover.md. Nothing
/// if the cluster promises no service then.
std::optional<std::chrono::milliseconds> promised_pause_max(const ClusterScenario& scenario, const FaultPlan& plan,
                                                            std::chrono::milliseconds time);

}  // namespace braid::broker
