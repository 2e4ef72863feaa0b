#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/env/hole_puncher.h"
#include "storage/relocation/layout_space.h"

namespace braid::storage {

/// The last resort of a disk that is running out of space. Freeing a file takes space for a copy of its live records,
/// which is not there. So this frees the deleted records inside segments, and inside CommitLog files that are too large
/// for their volume, by punching holes. It does nothing while those take less than half as much as is free.
class PunchingJob final : public CleanerJob {
 public:
  /// The argument must outlive this object.
  explicit PunchingJob(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "freeing deleted records"; }
  Result<void> run_round(const CleanerRound& round) override {
    return run(round.survey, round.files, round.seen.has_refused, round.plan.memory.split_file);
  }
  /// With `refuses`, the disk refuses records, and every block counts. The same holds for `split_file`, which
  /// relocation is emptying in parts, whatever its size.
  Result<void> run(const Survey& survey, std::span<const SharedFile> files, bool refuses,
                   std::optional<LogPosition> split_file);
  /// Whether the file system can punch holes, as far as is known.
  bool is_supported();

 private:
  /// The dead bytes that a file had when it was last punched.
  struct Punched {
    std::int64_t dead_bytes = 0;
    std::string held_path = {};  // set if sockets kept a part of them from being freed
    Offset end = {};             // of a segment
  };

  void forget_released_files();
  std::int64_t unfreed_bytes(const SurveyedPartition& partition) const;
  Result<void> punch_segments(const Survey& survey, std::int64_t available_bytes, LentBytes lent);
  Result<void> punch_segment(const SurveyedPartition& partition, LentBytes lent);
  Result<void> punch_shared_files(const Survey& survey, std::span<const SharedFile> files, LentBytes lent,
                                  std::optional<LogPosition> split_file);
  Result<PunchOutcome> note(const Result<PunchOutcome>& punched);

  StoreAccess& access_;
  std::optional<bool> is_supported_;
  std::map<PartitionId, Punched> segments_;  // the first of each partition
  std::map<LogPosition, Punched> files_;
  bool has_warned_ = false;
};

}  // namespace braid::storage
