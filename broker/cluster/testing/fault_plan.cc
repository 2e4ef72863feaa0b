#include "broker/cluster/testing/fault_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

struct FaultKindRow {
  std::string_view name;
  std::uint64_t weight = 0;
};

/// In the order of ClusterFaultKind. The long faults are drawn separately.
constexpr std::array<FaultKindRow, 20> kFaultKindRows = {{
    {"cut links", 6},
    {"lossy links", 1},
    {"brokers cut from their peers", 2},
    {"brokers cut from etcd", 4},
    {"brokers cut from peers and etcd", 4},
    {"slow disks", 4},
    {"hung disks", 2},
    {"full disks", 1},
    {"emptied disks", 3},
    {"clean stops", 2},
    {"kills", 2},
    {"power losses", 2},
    {"pauses", 2},
    {"clocks ahead", 1},
    {"clocks behind", 1},
    {"long absences", 0},
    {"etcd outages", 2},
    {"cluster crashes", 1},
    {"long outages", 0},
    {"reassignments", 2},
}};
static_assert(kFaultKindRows.size() == static_cast<std::size_t>(ClusterFaultKind::kReassignment) + 1);

/// A wrong clock deletes nothing early only if it is corrected within the shortest retention.
constexpr std::chrono::milliseconds kWrongClockDurationMax = 12s;

class FaultPlanner {
 public:
  FaultPlanner(const ClusterScenario& scenario, storage::SplitMix& random) : scenario_(scenario), random_(random) {}

  FaultPlan draw() {
    using enum ClusterFaultKind;
    plan_.victim = draw_broker();
    if (random_.chance(1, 8)) {
      plan_.faults.push_back({kLongAbsence, plan_.victim, 0, 0s, draw_duration()});
    } else if (random_.chance(1, 7)) {
      plan_.faults.push_back({kLongOutage, plan_.victim, 0, 0s, between(1s, 3s)});
    }
    for (const std::size_t count = 2 + random_.below(3); plan_.faults.size() < count;)
      if (const ClusterFault fault = draw_fault(); is_tolerated(fault)) plan_.faults.push_back(fault);
    return plan_;
  }

 private:
  std::chrono::milliseconds between(std::chrono::milliseconds low, std::chrono::milliseconds high) {
    return low + std::chrono::milliseconds(random_.below(static_cast<std::uint64_t>((high - low).count())));
  }

  HostId draw_broker() {
    return 1 + static_cast<HostId>(random_.below(static_cast<std::uint64_t>(scenario_.broker_count)));
  }

  /// A short fault ends in the middle of the failover. A long one shows whether the clients resume in time.
  std::chrono::milliseconds draw_duration() { return random_.chance(1, 2) ? between(500ms, 9s) : between(12s, 20s); }

  /// A part that has failed once tends to fail again.
  ClusterFaultKind draw_kind() {
    if (!plan_.faults.empty() && !plan_.faults.back().is_long() && random_.chance(1, 4))
      return plan_.faults.back().kind;
    while (true) {
      const std::uint64_t row = random_.below(kFaultKindRows.size());
      if (random_.chance(kFaultKindRows.at(row).weight,
                         std::ranges::max(kFaultKindRows, {}, &FaultKindRow::weight).weight))
        return static_cast<ClusterFaultKind>(row);
    }
  }

  /// A fault strikes while the cluster reacts to the previous one, or while it recovers from it.
  std::chrono::milliseconds draw_begin() {
    if (plan_.faults.empty()) return between(2s, 4s);
    const ClusterFault& previous = plan_.faults.back();
    return random_.chance(1, 2) ? previous.begin + between(0s, 3s) : previous.end + between(0s, 6s);
  }

  ClusterFault draw_fault() {
    ClusterFault fault{draw_kind(), random_.chance(4, 5) ? plan_.victim : draw_broker(), draw_broker(), draw_begin()};
    fault.end = fault.begin + draw_duration();
    fault.sync_delay = between(300ms, 2000ms);
    if (fault.kind == ClusterFaultKind::kClockAhead)
      fault.end = std::min(fault.end, fault.begin + kWrongClockDurationMax);
    return fault;
  }

  /// The promises are in cluster.md, under "What each mode can lose".
  bool is_tolerated(const ClusterFault& fault) const {
    using enum ClusterFaultKind;
    if (fault.kind == kCutLink) return fault.peer != fault.broker;
    // The partial correction of a slow clock is one of retention.md's exceptions.
    if (fault.kind == kClockAhead || fault.kind == kClockBehind)
      return std::ranges::count(plan_.faults, fault.kind, &ClusterFault::kind) == 0;
    const bool loses_data = fault.kind == kEmptiedDisk || (fault.kind == kPowerLoss && scenario_.flush_mode == "async");
    return !loses_data || (fault.broker == plan_.victim && scenario_.replication_mode != "async");
  }

  const ClusterScenario& scenario_;
  storage::SplitMix& random_;
  FaultPlan plan_;
};

}  // namespace

std::string_view ClusterFault::name() const { return kFaultKindRows.at(static_cast<std::size_t>(kind)).name; }

std::string ClusterFault::text() const {
  std::string subject = kind >= ClusterFaultKind::kEtcdOutage ? "the cluster" : fmt::format("broker {}", broker);
  if (kind == ClusterFaultKind::kCutLink) subject += fmt::format(" and broker {}", peer);
  if (kind == ClusterFaultKind::kSlowDisk) subject += fmt::format(" with fsyncs of {} ms", sync_delay.count());
  return fmt::format("{}, from {} ms to {} ms", subject, begin.count(), end.count());
}

FaultPlan FaultPlan::draw(const ClusterScenario& scenario, storage::SplitMix& random) {
  return FaultPlanner(scenario, random).draw();
}

}  // namespace braid::broker
