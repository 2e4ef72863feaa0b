#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "broker/partition/disk_state.h"
#include "storage/env/disk_activity.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Decides from periodic samples whether a store's disk is full or hung. It has no clock and does no I/O.
/// docs/internals/decisions/disk_health.md explains the rules.
class DiskHealth {
 public:
  using Duration = std::chrono::nanoseconds;
  /// The store's response to a trial reservation.
  enum class Space : std::uint8_t { kGranted, kBusy, kRefused };
  struct Sample {
    storage::LogPosition appended = {};
    storage::Progress progress = {};
    storage::DiskActivity::Sample activity = {};
    bool has_queued_work = false;
    Space for_records = Space::kGranted;
    Space for_metadata = Space::kGranted;
    Duration read_stall{0};  // how long one read has been making no progress
  };

  explicit DiskHealth(std::chrono::milliseconds stall_timeout) : stall_timeout_(stall_timeout) {}

  /// `elapsed` is the time since the previous sample.
  void observe(const Sample& sample, Duration elapsed);
  DiskState state() const;
  /// How long the log has been waiting for one system call, or a reader for one read.
  Duration stall() const { return std::max(stall_, previous_.read_stall); }
  Duration write_stall() const { return stall_; }
  bool has_hung_read() const { return is_read_hung(previous_); }

 private:
  /// Stays raised for a while after its cause has gone, and longer each time the cause returns.
  class Alarm {
   public:
    void update(bool has_cause, Duration elapsed);
    bool raised() const { return raised_; }

   private:
    Duration hold_{0};
    Duration quiet_{0};
    bool raised_ = false;
  };

  bool is_hung(const Sample& sample, Duration elapsed);
  bool is_read_hung(const Sample& sample) const;

  const Duration stall_timeout_;
  Sample previous_;
  Duration stall_{0};
  Duration without_sync_{0};  // the part of the stall since any fsync completed
  Duration allowance_{0};     // on top of the timeout, for this stall
  bool stall_is_hang_ = false;
  Duration records_refused_{0};
  Duration metadata_refused_{0};
  Alarm hung_;
  Alarm unwritable_;
  Alarm full_;
};

}  // namespace braid::broker
