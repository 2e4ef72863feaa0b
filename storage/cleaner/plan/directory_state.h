#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "storage/cleaner/plan/relocation_plan.h"
#include "storage/cleaner/survey/file_sums.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/store_changes.h"
#include "storage/space/spare_file.h"
#include "storage/types.h"

namespace braid::storage {

/// A CommitLog file with what it holds. While it is merged, the survey does not say which partitions these are.
struct FileUse : FileSums {
  SharedFile file = {};

  std::int64_t live_bytes() const { return user_bytes + internal_bytes; }
};

/// One for each of the files.
std::vector<FileUse> measure_files(const Survey& survey, std::span<const SharedFile> files);

/// Whether moves must be completed, or give way to those that must.
enum class MoveKind : std::uint8_t { kNone, kOptional, kRequired };

/// All that the planner knows about a data directory. It borrows everything.
struct DirectoryState {
  const Survey& survey;
  const std::map<LogPosition, std::int64_t>& deadlines;  // see LogDeadlines
  std::span<const FileUse> files = {};                   // oldest first; none in the partition layout
  std::span<const SpareFile> spares = {};
  std::int64_t active_since_ms = 0;
  std::int64_t tail_bytes = 0;
  AppendedBytes appended = {};  // before the survey

  DiskPressure disk = {};
  std::int64_t resuming_bytes = 0;  // the free space from which a full disk accepts records again
  bool has_refused = false;         // records, since the last plan
  bool punches_holes = false;       // the file system can; only known on a disk that has refused records

  MoveKind running = MoveKind::kNone;        // what is left of an earlier plan
  std::span<const PartitionId> failed = {};  // could not be moved since the last plan
  bool is_compacting = false;
  double bytes_per_second_max = 0;  // read and written; 0: no limit

  std::int64_t now_ms = 0;
  std::int64_t uptime_ms = 0;
  std::int64_t retention_interval_ms = 0;
  std::int64_t retention_checked_ms = 0;  // when the last retention check ran
};

}  // namespace braid::storage
