#pragma once

#include <cstdint>
#include <vector>

#include "protocol/base/clock.h"

namespace braid::storage {

/// Decides when something with a timestamp has reached an age. A gap, which is a long downtime or a forward jump of the
/// wall clock, counts toward an age only after a wait: the shorter of the grace period and that age, in uptime.
///
/// This is a value without I/O: the owner passes in the system's clocks. All times are milliseconds on the wall clock,
/// and ages are not negative. The design is in docs/internals/decisions/time.md.
class AgeClock {
 public:
  /// A gap or a setback whose wait is not over. The clock from before it is kept running.
  struct Jump {
    std::int64_t offset_ms = 0;  // that earlier clock minus the wall clock; negative for a gap
    std::int64_t to_ms = 0;      // where the wall clock landed
    std::int64_t waited_ms = 0;
    bool spans_restart = false;  // the offset includes a downtime of unknown length
    bool operator==(const Jump&) const = default;
    bool is_unmeasured() const;
  };
  /// The timestamps from `first_ms` to `last_ms` may come from a clock that was ahead by `error_ms`.
  struct Correction {
    std::int64_t error_ms = 0;
    std::int64_t first_ms = 0;
    std::int64_t last_ms = 0;
    bool operator==(const Correction&) const = default;
  };
  /// What survives a restart. Both lists are oldest first.
  struct State {
    std::int64_t now_ms = 0;
    std::vector<Jump> jumps = {};
    std::vector<Correction> corrections = {};
    bool operator==(const State&) const = default;
    /// See AgeClock::await_peers().
    void add_unmeasured_gap();
  };

  /// A clock without a past.
  explicit AgeClock(protocol::WallTime wall, protocol::Instant now = {}) : state_{wall.milliseconds}, at_(now) {}
  AgeClock() = default;
  /// Continues the clock of the last run.
  AgeClock(State last_run, protocol::WallTime wall, protocol::Instant now);

  /// A clock that began without a past takes over the waits that follow from another directory's last run.
  void inherit(State last_run);
  /// Begins the wait for a gap of unknown length, for a cluster member that has lost its past.
  void await_peers() { state_.add_unmeasured_gap(); }
  bool awaits_peers() const;
  /// Replaces that wait with those for the gaps of another broker.
  void join(const std::vector<Jump>& gaps);
  /// The present wall clock is known to be right, so each setback since a gap was a correction. The waits go on.
  void confirm();
  /// Ends the waits for all gaps.
  void drop_gaps();
  /// Moves to the present. `now` must not decrease.
  void advance(protocol::WallTime wall, protocol::Instant now);
  /// Sets log.cleaner.grace.ms, which is unlimited until the first call. A wait that this ends does not resume.
  void set_grace(std::int64_t grace_ms);

  std::int64_t now_ms() const { return state_.now_ms; }
  protocol::Instant instant() const { return at_; }
  /// The time to store as the start of an age. It is later than now_ms() while the wall clock may be slow.
  protocol::WallTime stamp() const;
  /// When something from `stamp_ms` reaches the age, if the broker keeps running. Saturates at INT64_MAX.
  std::int64_t due_ms(std::int64_t stamp_ms, std::int64_t age_ms) const;
  bool is_older(std::int64_t stamp_ms, std::int64_t age_ms) const { return due_ms(stamp_ms, age_ms) < now_ms(); }
  /// Every earlier timestamp is due before `at_ms`, except those of a slow clock. After a setback, later ones can be.
  std::int64_t cutoff_ms(std::int64_t age_ms, std::int64_t at_ms) const;
  /// Whether timestamps of a slow clock, since corrected, may be below the cutoff and yet not due.
  bool keeps_slow_stamps(std::int64_t age_ms) const;

  /// How much time does not count yet toward the longest ages, and the uptime until all of it does.
  std::int64_t gap_ms() const;
  std::int64_t wait_left_ms() const;
  const State& state() const { return state_; }

 private:
  void add_jump(const Jump& jump);
  bool take_as_correction();
  void add_correction(const Correction& correction);
  void forget_finished();
  std::int64_t corrected_ms(std::int64_t stamp_ms, std::int64_t age_ms) const;
  bool applies(const Correction& correction, std::int64_t age_ms) const;
  /// Zero unless the jump is a gap that does not count yet toward the age.
  std::int64_t wait_left_ms(const Jump& jump, std::int64_t age_ms) const;

  State state_;
  protocol::Instant at_;
  std::int64_t grace_ms_ = INT64_MAX;
  bool has_past_ = false;
};

}  // namespace braid::storage
