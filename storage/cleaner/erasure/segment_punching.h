#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "storage/cleaner/erasure/hole_support.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/survey/survey.h"

namespace braid::storage {

/// Frees the deleted records inside segments by punching holes, because a disk that is running out of space has none
/// for a copy of their live records. It waits until the deleted records take half as much space as is free.
class SegmentPunchingJob final : public CleanerJob {
 public:
  /// The argument must outlive this object.
  explicit SegmentPunchingJob(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "freeing deleted records"; }
  Result<void> run_round(const CleanerRound& round) override { return run(round.survey, round.seen.has_refused); }
  /// With `refuses`, the disk refuses records, and every block counts.
  Result<void> run(const Survey& survey, bool refuses);

 private:
  /// The dead bytes that a segment had when it was last punched.
  struct Punched {
    std::int64_t dead_bytes = 0;
    std::string held_path = {};  // set if sockets kept a part of them from being freed
    Offset end = {};
  };

  void forget_released_files();
  std::int64_t unfreed_bytes(const SurveyedPartition& partition) const;
  Result<void> punch_segments(const Survey& survey, std::int64_t available_bytes, LentBytes lent);
  Result<void> punch_segment(const SurveyedPartition& partition, LentBytes lent);

  StoreAccess& access_;
  HoleSupport holes_{access_};
  std::map<PartitionId, Punched> segments_;  // the first of each partition
};

}  // namespace braid::storage
