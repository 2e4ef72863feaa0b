#include "broker/replication/service/cluster_clock.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <string>
#include <vector>

#include "broker/logging/log.h"
#include "broker/replication/service/limits.h"
#include "storage/clock/limits.h"

namespace braid::broker {
namespace {

bool has_no_wait(const StreamClock& report) { return report.knows_past && report.gaps.empty(); }

/// Reports list no setbacks, but one shows as a clock that has advanced less than the wait since the last gap.
bool was_set_back_in_its_wait(const StreamClock& report) {
  return !report.gaps.empty() &&
         report.gaps.back().to_ms + report.gaps.back().waited_ms > report.now_ms + storage::kClockStepMsMax;
}

std::int64_t waited_since_last_gap_ms(const StreamClock& report) {
  return report.gaps.empty() ? INT64_MAX : report.gaps.back().waited_ms;
}

}  // namespace

std::optional<StreamClock> ClusterClock::tick(storage::AgeClock& ages, const ClusterImage& cluster, bool is_holding) {
  if (ages.awaits_peers()) join_peers(ages, cluster);
  if (!cluster.has_feature(FeatureLevel::kManyTopics) || is_holding || ages.instant() < report_due_)
    return std::nullopt;
  report_due_ = ages.instant() + kClockReportInterval;
  const auto uptime = std::chrono::floor<std::chrono::milliseconds>(ages.instant() - started_at_);
  StreamClock report{
      .now_ms = ages.now_ms(), .running_since_ms = ages.now_ms() - uptime.count(), .knows_past = !ages.awaits_peers()};
  std::ranges::copy_if(ages.state().jumps, std::back_inserter(report.gaps),
                       [](const auto& jump) { return jump.offset_ms < 0 && !jump.is_unmeasured(); });
  return report;
}

void ClusterClock::receive(storage::AgeClock& ages, const ClusterImage& cluster, BrokerId peer,
                           const StreamClock& report) {
  const bool agrees = std::abs(report.now_ms - ages.now_ms()) <= storage::kClockStepMsMax;
  // A peer that was set back too may share a wrong time source.
  if (agrees && !was_set_back_in_its_wait(report)) ages.confirm();
  if (ages.awaits_peers()) {
    heard_[peer] = {report, agrees};
    join_peers(ages, cluster);
  }
  if (!agrees) return;
  if (has_no_wait(report) && was_absent_alone(ages, report)) {
    ages.drop_gaps();
    log(LogLevel::kInfo, "cleaner", "another broker kept running while this one was away, so no grace period applies",
        {{"broker", std::to_string(peer)}});
  }
  if (ages.gap_ms() == 0) agreed_ms_ = ages.now_ms();
}

// The witness has also finished the waits for all earlier gaps, so only the last one matters.
bool ClusterClock::was_absent_alone(const storage::AgeClock& ages, const StreamClock& witness) const {
  const std::vector<storage::AgeClock::Jump>& jumps = ages.state().jumps;
  const auto last = std::find_if(jumps.rbegin(), jumps.rend(), [](const auto& jump) { return jump.offset_ms < 0; });
  if (last == jumps.rend()) return false;
  const storage::AgeClock::Jump& gap = *last;
  const std::int64_t left_at_ms = gap.to_ms + gap.offset_ms;
  // After a crash, the saved time is somewhat older than the end of the run.
  if (gap.spans_restart) return witness.running_since_ms <= left_at_ms + storage::kClockSaveIntervalMs;
  // A suspended machine had the right time before. A slow clock that was corrected must wait for its own timestamps.
  return witness.running_since_ms <= left_at_ms && agreed_ms_ >= left_at_ms - storage::kClockStepMsMax;
}

// Each peer that knows the past has the cluster's gaps, so what one waits longer than another is its own. A wait is
// therefore joined only when all live peers have been heard. If no peer knows the past, one that is down still may.
void ClusterClock::join_peers(storage::AgeClock& ages, const ClusterImage& cluster) {
  bool has_heard_live = true;
  bool all_agree = true;
  const StreamClock* ending_first = nullptr;
  std::vector<storage::AgeClock::Jump> downtimes;  // of the peers that are new too, as after a restore
  for (const auto& [id, broker] : cluster.brokers) {
    if (id == self_) continue;
    const auto heard = heard_.find(id);
    if (heard == heard_.end() && broker.status.alive) has_heard_live = false;
    if (heard == heard_.end() || !heard->second.agrees) {
      all_agree = false;
    } else if (const StreamClock& report = heard->second.report; !report.knows_past) {
      std::ranges::copy_if(report.gaps, std::back_inserter(downtimes), &storage::AgeClock::Jump::spans_restart);
    } else if (ending_first == nullptr || waited_since_last_gap_ms(report) > waited_since_last_gap_ms(*ending_first)) {
      ending_first = &report;
    }
  }
  if (ending_first != nullptr ? !has_heard_live && !has_no_wait(*ending_first) : !all_agree) return;
  std::ranges::sort(downtimes, std::greater(), &storage::AgeClock::Jump::waited_ms);
  const auto& gaps = ending_first != nullptr ? ending_first->gaps : downtimes;
  ages.join(gaps);
  if (!gaps.empty())
    log(LogLevel::kInfo, "cleaner", "this broker has a new data directory, and joins the grace period of the others");
  heard_.clear();
}

}  // namespace braid::broker
