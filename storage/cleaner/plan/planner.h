#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "storage/cleaner/plan/directory_state.h"
#include "storage/cleaner/plan/relocation_plan.h"
#include "storage/env/io_class.h"
#include "storage/types.h"

namespace braid::storage {

/// How much a move must gain to be worth its cost.
enum class DiskLevel : std::uint8_t {
  kAmple,
  kEager,  // more than kEagerDiskPercent is used
  kFull,   // the disk is short of space and has refused records, so even a small gain is worth a move
};

/// What one plan leaves for the next. A restart begins with the default.
struct PlannerMemory {
  struct Failures {
    std::int64_t at_ms = 0;  // of the latest
    int count = 0;
  };
  /// Why a file is not emptied for now. Its partitions are looked at again only if the file changes, or after a while.
  struct Verdict {
    enum class Reason : std::uint8_t { kExpires, kCostsTooMuch, kLacksSpace };
    Reason reason = Reason::kExpires;
    std::int64_t user_bytes = 0;
    std::int64_t until_ms = 0;
    std::int64_t needed_bytes = 0;  // with kLacksSpace
  };
  using Verdicts = std::map<LogPosition, Verdict>;

  /// Uptime. It is set from a refusal until records are accepted again and either the disk is no longer nearly full or
  /// nothing more can be gained. Stopping at the first accepted record would bring the next refusal moments later.
  std::optional<std::int64_t> refused_at_ms;
  std::int64_t worked_at_ms = 0;  // uptime
  /// The file whose live records do not fit into the free space at once. They move a part at a time, in position order,
  /// and holes are punched behind them.
  std::optional<LogPosition> split_file;

  AppendedBytes scattered_at;  // when scattered records were last considered
  std::int64_t partition_count = 0;
  bool compacts = false;              // some partition
  bool relocates_by_age = false;      // the same
  bool is_scatter_suspended = false;  // most new scattered records stay in the CommitLog
  bool is_erasing = false;            // the latest moves include those for erasure
  std::map<PartitionId, Failures> failures;

  LogPosition rewritten_into;  // the file that was active when the internal topics were last rewritten for erasure
  std::int64_t rewritten_at_ms = 0;
  std::int64_t next_rewrite_bytes = 0;  // from this AppendedBytes::all on, a new file ends the pause after a rewrite

  /// The rewrites of the internal topics that have not freed the oldest file that only they keep.
  struct SpaceRewrites {
    LogPosition file;
    int count = 0;
    std::int64_t at_ms = 0;          // uptime, of the latest
    std::int64_t traffic_bytes = 0;  // from this AppendedBytes::all on, more than the latest rewrite was appended
    LogPosition last_file;           // the active file when there was last such traffic
  };
  SpaceRewrites space_rewrites;

  Verdicts space_verdicts;
  Verdicts erasure_verdicts;
  std::uint64_t verdict_premises = 0;  // a hash of the disk level and the topics' settings
};

/// What the cleaner does next.
struct Plan {
  bool replaces_moves = false;  // otherwise the running moves continue, and there are no boundaries
  Boundaries boundaries = {};
  MoveKind kind = MoveKind::kNone;  // of the new or the continued moves
  IoClass io_class = IoClass::kBackground;
  bool needs_reserve = false;
  std::int64_t moved_bytes_max = INT64_MAX;  // the new moves end after so much; see PlannerMemory::split_file

  std::vector<LogPosition> punched_files = {};  // get holes; oldest first
  bool rolls = false;                           // the active file
  bool rewrites_internal_topics = false;
  bool discards_spares = false;

  std::int64_t next_plan_ms = INT64_MAX;                      // a deadline needs another plan then
  std::int64_t next_retention_ms = INT64_MAX;                 // a file waits for its records to expire until then
  std::map<PartitionId, std::int64_t> awaited_steps_ms = {};  // the same time for each partition of such a file

  DiskLevel level = DiskLevel::kAmple;
  bool refuses = false;             // records have been refused just now
  bool is_idle = false;             // nothing has been freed for a while
  std::int64_t backlog_bytes = 0;   // scattered bytes that are worth moving, whether or not there is space for that
  std::int64_t examined_files = 0;  // those whose partitions were looked at: the cost of this plan
  /// The files whose partitions it needs to know, the most urgent first. The next survey lists as many as it can.
  std::vector<LogPosition> wanted_files = {};

  PlannerMemory memory = {};
};

/// A pure function. Records move for three reasons, in this order of urgency: to free space, to erase what is no longer
/// served, and because they are scattered. Holes free space instead where that is cheaper. docs/operations/retention.md
/// describes the rules.
Plan plan_cleaning(const DirectoryState& state, PlannerMemory memory);

/// Whether enough small batches have been appended for another plan, before they leave the tail.
bool is_scatter_due(const PlannerMemory& memory, AppendedBytes appended, std::int64_t tail_bytes);

/// About how many bytes of the oldest records must be deleted before relocation on a full disk can bring its free space
/// to `resuming_bytes`. It is 0 if relocation gets there by itself. A pure function.
std::int64_t estimate_shortfall(const DirectoryState& state);

}  // namespace braid::storage
