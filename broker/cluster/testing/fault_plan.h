#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/testing/cluster_scenario.h"

namespace braid::broker {

enum class ClusterFaultKind : std::uint8_t {
  // The network.
  kCutLink,
  kLossyLinks,
  kCutFromPeers,
  kCutFromEtcd,
  kCutFromBoth,
  // A disk.
  kSlowDisk,
  kHungDisk,
  kFullDisk,
  kEmptiedDisk,
  // A process or its machine.
  kCleanStop,
  kKill,
  kPowerLoss,
  kPause,
  kClockAhead,
  kClockBehind,
  kLongAbsence,  // the broker was down for days, while the others ran
  // The whole cluster.
  kEtcdOutage,
  kClusterCrash,
  kLongOutage,  // all brokers were down for days
  kReassignment,
};

struct ClusterFault {
  /// A plural noun.
  std::string_view name() const;
  std::string text() const;
  /// A long fault comes first in its episode, and its days pass before the clients start.
  bool is_long() const { return kind == ClusterFaultKind::kLongAbsence || kind == ClusterFaultKind::kLongOutage; }

  ClusterFaultKind kind = {};
  HostId broker = 0;
  HostId peer = 0;                     // the other end of a link
  std::chrono::milliseconds begin{0};  // from the start of the episode
  std::chrono::milliseconds end{0};
  std::chrono::milliseconds sync_delay{0};
};

/// The overlapping faults of one episode. Together they destroy no more data than the scenario's modes tolerate.
struct FaultPlan {
  static FaultPlan draw(const ClusterScenario& scenario, storage::SplitMix& random);

  HostId victim = 0;                 // suffers most faults, and is the only broker that may lose data
  std::vector<ClusterFault> faults;  // by their beginning
};

}  // namespace braid::broker
