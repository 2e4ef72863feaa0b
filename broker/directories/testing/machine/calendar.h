#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace braid::broker {

/// Sets the broker's wall clock, and knows which ages the rule for gaps allows: a gap counts only after a wait, which
/// is the shorter of the grace period and the retention. It shares no code with the broker. Clients always have the
/// true time. For deterministic threads only.
class Calendar {
 public:
  explicit Calendar(std::int64_t grace_ms) : grace_ms_(grace_ms) {}

  std::int64_t true_ms() const;
  /// The time that has passed beyond the monotonic clock while the broker was down.
  std::int64_t downtime_ms() const { return downtime_ms_; }

  void broker_starts();
  void broker_serves();
  /// The broker saves its clock at the beginning of a clean shutdown.
  void shutdown_begins() { saved_at_uptime_ms_ = uptime_ms(); }
  void broker_stopped();

  /// This time really passes: as downtime, or as a suspension of the running broker's machine.
  void skip(std::int64_t duration_ms);
  /// Some brokers of a cluster may leave this much more time out of the ages, until their wait is over.
  void tolerate_gap(std::int64_t duration_ms) { gaps_.push_back({0, uptime_ms(), duration_ms}); }
  /// A broker measures the last gap too short by this much. Correcting its clock is no gap, so that part counts at
  /// once.
  void measure_gap_short(std::int64_t error_ms);
  /// Only the broker's clock moves forward, until correct().
  void set_ahead(std::int64_t duration_ms);
  void correct();

  /// Nothing with a later timestamp may have expired so far.
  std::int64_t may_expire_until_ms(std::int64_t retention_ms) const;
  /// Everything up to this timestamp has expired, even if crashes have lost the progress of the waits.
  std::int64_t has_expired_until_ms(std::int64_t retention_ms) const;

 private:
  struct Gap {
    std::int64_t duration_ms = 0;
    std::int64_t at_uptime_ms = 0;
    std::int64_t unsaved_ms = 0;  // the uptime before a crash, which the broker cannot tell from the downtime
    std::int64_t unmeasured_ms = 0;
  };
  /// A wrong clock that was corrected.
  struct Mistake {
    std::int64_t lasted_ms = 0;
    std::int64_t corrected_at_ms = 0;
  };

  std::int64_t uptime_ms() const;

  const std::int64_t grace_ms_;
  std::vector<Gap> gaps_;
  std::vector<Mistake> mistakes_;
  std::int64_t error_ms_ = 0;
  // A correction after the grace period looks like a setback, and time that is skipped later like its correction.
  bool has_apparent_setback_ = false;
  std::int64_t ambiguous_ms_ = 0;
  std::int64_t downtime_ms_ = 0;
  std::int64_t earlier_uptime_ms_ = 0;
  std::optional<std::int64_t> started_at_ms_;  // monotonic; nothing while the broker is down
  std::int64_t serves_from_uptime_ms_ = 0;
  std::int64_t saved_at_uptime_ms_ = 0;
};

}  // namespace braid::broker
