#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>

#include "protocol/base/clock.h"
#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/retention/retention.h"
#include "storage/clock/age_clock.h"
#include "storage/clock/cleaner_state.h"

namespace braid::storage {

/// Keeps one directory's copy of the broker's AgeClock, and its hold after an upgrade or a damaged `cleaner-state`. It
/// saves both in that file, and tells the operator what is waiting. It is created on the lane without using the disk,
/// and otherwise belongs to the cleaner's thread.
class GracePeriod {
 public:
  /// What has happened since the previous update, or since the last run.
  struct Change {
    std::int64_t jump_ms = 0;  // of the wall clock
    bool has_ended = false;    // a wait or the hold
  };

  /// The arguments must outlive this object.
  GracePeriod(StoreAccess& access, const protocol::Clock& clock);

  /// Takes a new copy of the broker's clock, and saves the state if that is due.
  Change update(AgeClock latest, std::int64_t grace_ms);
  /// Saves the state after the host has shut down.
  void finish();
  /// Logs the topics that will lose records, and a disk that is filling meanwhile. Only shutdown is returned.
  Result<void> report(const Survey& survey, Retention& retention);
  /// Removes from a topic's policy what is on hold.
  void restrict(const TopicId& topic, CleaningPolicy& policy) const;

  const AgeClock& ages() const { return ages_; }
  /// The wall clock as of the last update, plus the uptime since. A jump is therefore never seen before ages() has it.
  std::int64_t now_ms() const;
  /// How long before its start the broker last ran, as far as is known.
  std::int64_t downtime_ms() const { return downtime_ms_; }
  /// The uptime until the hold and all waits are over.
  std::int64_t left_ms() const;
  /// Any thread. Also true until the first update has found out.
  bool is_holding() const { return is_holding_; }

 private:
  /// Returns the jump since the last run, and fails only during shutdown. The saved state can change `latest`.
  Result<std::int64_t> load(const std::set<TopicId>& existing, AgeClock& latest);
  /// Whether the clock only waits briefly for the other brokers, as at the first start of every cluster member.
  bool is_unreported(const AgeClock& ages) const;
  bool is_save_due() const;
  void save();
  void report_jump(std::int64_t jump_ms, bool is_at_start);
  void report_cause();

  StoreAccess& access_;
  const protocol::Clock& clock_;
  AgeClock ages_;
  std::optional<std::set<TopicId>> initial_topics_;  // until the first update
  std::optional<CleanerState::Hold> hold_;
  std::atomic<bool> is_holding_{true};
  std::int64_t grace_ms_ = 0;
  std::int64_t uptime_ms_ = 0;
  std::int64_t downtime_ms_ = 0;
  std::int64_t saved_at_ms_ = 0;  // uptime
  bool is_announced_ = false;
  RepeatedWarning pressure_warning_{kShortfallLogIntervalMs};
  RepeatedWarning save_warning_{kShortfallLogIntervalMs};
};

}  // namespace braid::storage
