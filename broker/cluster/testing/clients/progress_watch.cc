#include "broker/cluster/testing/clients/progress_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {

void ProgressWatch::expect(const std::string& activity, std::chrono::milliseconds own_delay) {
  activities_.insert_or_assign(activity, Activity{own_delay, virtual_now()});
}

void ProgressWatch::succeeded(const std::string& activity) {
  Activity& found = activities_.at(activity);
  found.waiting_since = virtual_now();
  found.has_succeeded = true;
}

void ProgressWatch::set_pause_max(std::optional<std::chrono::milliseconds> pause_max) {
  pause_max_ = pause_max;
  changed_at_ = virtual_now();
}

void ProgressWatch::check() {
  if (!pause_max_) return;
  for (auto& [name, activity] : activities_) {
    const std::chrono::milliseconds allowed = *pause_max_ + activity.own_delay;
    if (virtual_now() - std::max(activity.waiting_since, changed_at_) <= allowed) continue;
    report_violation("clients resume in time", fmt::format("{} paused for more than {} ms", name, allowed.count()));
    activity.waiting_since = virtual_now();
  }
}

bool ProgressWatch::has_resumed() const {
  return std::ranges::all_of(activities_, [this](const auto& each) {
    return each.second.has_succeeded && each.second.waiting_since > changed_at_;
  });
}

}  // namespace braid::broker
