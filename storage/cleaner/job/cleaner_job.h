#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "protocol/base/result.h"
#include "storage/cleaner/plan/cleaner_schedule.h"
#include "storage/cleaner/plan/planner.h"
#include "storage/cleaner/survey/survey.h"

namespace braid::storage {

/// What the jobs get in one round. Its references are valid until the round ends.
struct CleanerRound {
  Survey& survey;  // a job that changes a partition brings it up to date for the later jobs
  std::span<const SharedFile> files;
  const CleanerSettings& settings;
  const CleanerSchedule::Observation& seen;  // before the survey
  CleanerSchedule::Checks checks;
  const Plan& plan;  // the latest
  std::int64_t now_ms = 0;
  std::int64_t latest_ms = 0;    // no surveyed record arrived after this time
  std::int64_t downtime_ms = 0;  // before this run
};

/// One duty of the cleaner. A job does short work in the rounds, and long work in steps between them. Every call is on
/// the cleaner's thread. The cleaner logs a returned error and continues with the next job, unless it is shutting down.
class CleanerJob {
 public:
  virtual ~CleanerJob() = default;

  /// Names the job in error messages.
  virtual std::string_view activity() const = 0;
  virtual Result<void> run_round(const CleanerRound& /*round*/) { return protocol::ok(); }
  /// The wall clock has jumped, and the job must adjust the times that it has kept.
  virtual void clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) {}
  virtual bool has_work() const { return false; }
  /// Requires has_work(). Does some of that work, and returns at the latest when StoreAccess::step_is_over().
  virtual Result<void> step(std::int64_t /*now_ms*/) { return protocol::ok(); }
};

}  // namespace braid::storage
