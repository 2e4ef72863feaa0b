#pragma once

#include <cstdint>
#include <optional>

#include "storage/cleaner/plan/planner.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/relocation/store_changes.h"

namespace braid::storage {

/// Decides when the cleaner runs a round, and which checks the round includes. It has no clock and does no I/O.
class CleanerSchedule {
 public:
  /// What can be seen of a store from any thread.
  struct Traffic {
    AppendedBytes appended = {};
    std::int64_t tail_bytes = 0;
    bool is_relocating = false;  // planned moves remain
  };
  /// The store at one tick.
  struct Observation {
    std::int64_t uptime_ms = 0;
    std::int64_t now_ms = 0;  // on the clock of the plan
    Traffic traffic = {};
    std::uint64_t deletions = 0;  // see StoreChanges
    DiskPressure disk = {};
    bool has_refused = false;            // records, since the last call of begin_round()
    std::int64_t compaction_due_ms = 0;  // see CompactionJob::due_ms()
  };
  /// The checks of one round. Every round also surveys the store and plans.
  struct Checks {
    bool retention = false;
    bool compaction = false;
    bool disk_full = false;                 // records have been refused since the previous check for compaction
    std::int64_t retention_checked_ms = 0;  // Observation::now_ms of the latest retention check, including this one
  };

  void configure(const CleanerSettings& settings) { settings_ = settings; }
  /// How often the cleaner calls begin_round().
  std::int64_t tick_interval_ms() const;
  /// Whether so much has been appended that a round must not wait for the next tick: the records would leave the tail
  /// or fill the disk. Here and below, `plan` is the latest one.
  bool is_urgent(const Traffic& traffic, const Plan& plan) const;
  /// The time until a round is due if the store stays as it is, or 0.
  std::int64_t idle_ms(const Observation& seen, const Plan& plan) const;
  /// Returns nullopt if no round is due. Otherwise the returned checks count as done.
  std::optional<Checks> begin_round(const Observation& seen, const Plan& plan);
  /// Makes a round due soon, for example because moved records may have left a file free.
  void request_round() { is_requested_ = true; }

 private:
  std::int64_t until_retention_ms(const Observation& seen, const Plan& plan) const;
  std::int64_t until_compaction_ms(const Observation& seen, const Plan& plan) const;
  std::int64_t until_events_ms(const Observation& seen, const Plan& plan) const;

  CleanerSettings settings_;
  std::optional<std::int64_t> retention_at_ms_;      // uptime of the latest check
  std::int64_t compaction_at_ms_ = 0;                // the same
  std::int64_t compaction_bytes_ = 0;                // AppendedBytes::all at that time
  std::int64_t urgent_retention_bytes_ = INT64_MAX;  // retention is checked early once this much has been appended
  std::int64_t round_at_ms_ = 0;                     // uptime of the latest round
  std::int64_t round_small_bytes_ = 0;               // AppendedBytes::small at that time
  std::uint64_t deletions_ = 0;
  Checks latest_;
  bool is_requested_ = true;
};

/// The step that a retention check applies to the partition. It is zero, so that all expired records are deleted now,
/// if the disk is short of space or if erasure would otherwise copy them. A pure function.
RetentionStep step_at_check(const SurveyedPartition& partition, const CleanerSchedule::Observation& seen,
                            const Plan& plan);

}  // namespace braid::storage
