#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "protocol/base/clock.h"

namespace braid::broker {

/// Reports each activity of the clients that pauses for longer than the cluster promises. For deterministic threads
/// only.
class ProgressWatch {
 public:
  /// The activity must succeed from now on. `own_delay` is the time that its protocol may add to any pause.
  void expect(const std::string& activity, std::chrono::milliseconds own_delay = {});
  void forget_activities() {
    activities_.clear();
    has_silent_machine_ = false;
  }
  void succeeded(const std::string& activity);
  /// Whether it has succeeded since expect().
  bool has_succeeded(const std::string& activity) const { return activities_.at(activity).has_succeeded; }

  /// A fault has begun or ended, so pauses count from now. Nothing stands for a cluster that promises no service.
  void set_pause_max(std::optional<std::chrono::milliseconds> pause_max);
  /// A machine has stopped responding in this episode, so clients depend on their own timeouts.
  void note_silent_machine() { has_silent_machine_ = true; }
  bool has_silent_machine() const { return has_silent_machine_; }
  /// Call it periodically.
  void check();
  /// Whether every activity has succeeded since the last set_pause_max().
  bool has_resumed() const;

 private:
  struct Activity {
    std::chrono::milliseconds own_delay;
    protocol::Instant waiting_since;
    bool has_succeeded = false;
  };

  std::map<std::string, Activity> activities_;
  std::optional<std::chrono::milliseconds> pause_max_;
  protocol::Instant changed_at_;
  bool has_silent_machine_ = false;
};

}  // namespace braid::broker
