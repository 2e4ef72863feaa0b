#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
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
  /// The last attempt to punch holes.
  struct Punched {
    std::int64_t live_bytes = 0;
    std::int64_t at_ms = 0;
    bool is_held = false;      // responses or sockets have kept it from freeing all that it could, and still do
    bool has_revoked = false;  // it did not wait for unsent responses
  };

  SharedFile file = {};
  std::optional<Punched> punched = {};

  std::int64_t live_bytes() const { return user_bytes + internal_bytes; }
  /// The disk space of deleted records, second copies and control entries.
  std::int64_t dead_bytes() const { return std::max<std::int64_t>(file.disk_bytes() - live_bytes(), 0); }
  /// Those of them that have died since the last attempt to punch holes.
  std::int64_t unpunched_bytes() const {
    return punched ? std::min(dead_bytes(), punched->live_bytes - live_bytes()) : dead_bytes();
  }
  /// Those of them that are second copies.
  std::int64_t duplicate_disk_bytes() const { return std::min(duplicate_bytes, dead_bytes()); }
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
  bool punches_holes = false;       // the file system can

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
