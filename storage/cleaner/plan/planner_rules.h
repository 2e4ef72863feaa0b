#pragma once

#include <cstdint>
#include <functional>

#include "storage/cleaner/plan/directory_state.h"
#include "storage/cleaner/plan/planner.h"

// The parts of plan_cleaning(): one for each reason to move records, and what they share. All are pure. None walks
// through the files of a partition further than it would move them.
namespace braid::storage {

/// Both return their moves, and enter their other decisions and their verdicts into the plan.
Boundaries plan_for_space(const DirectoryState& state, Plan& plan);
Boundaries plan_for_erasure(const DirectoryState& state, Plan& plan);

/// The partitions whose records in the CommitLog are scattered and worth a copy.
Boundaries find_scattered(const DirectoryState& state, PlannerMemory& memory);
/// Which of them move now, and the records that keep files with many second copies on the disk.
Boundaries plan_for_scattered(const DirectoryState& state, Boundaries scattered, Plan& plan);

/// Asks the next survey to list the file. Returns false if this one has not, so that it cannot be examined yet.
bool request_file(const FileUse& use, Plan& plan);
/// The partition's live records in this file, which must not be merged, or null.
const Span* find_span_in(const SurveyedPartition& partition, LogPosition file);
/// The moves that empty such a file, except for the spans that are left to retention.
Boundaries find_pins(const Survey& survey, LogPosition file, Plan& plan,
                     const std::function<bool(const SurveyedPartition&, const Span&)>& is_left);
/// When the span will have expired by retention.ms, or INT64_MAX if that is not to be expected.
std::int64_t expiry_ms(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms);
/// What `wanted` moves beyond `planned`. Only a prefix of a partition can move, so this includes its records in older
/// files. The count ends once it has passed `bytes_max`.
std::int64_t bytes_to_move(const Survey& survey, const Boundaries& wanted, const Boundaries& planned,
                           std::int64_t bytes_max = INT64_MAX);
/// The disk space that the moves take.
std::int64_t space_for(std::int64_t moved_bytes, const Boundaries& moved);
void raise_boundaries(Boundaries& boundaries, const Boundaries& to);
/// Keeps the moves out of as many of the oldest files as make up `bytes`.
Boundaries limit_to_oldest_files(const DirectoryState& state, Boundaries wanted, std::int64_t bytes);

/// Null unless the file has a verdict that still holds.
const PlannerMemory::Verdict* find_verdict(const PlannerMemory::Verdicts& verdicts, const FileUse& use,
                                           std::int64_t now_ms);
PlannerMemory::Verdict make_verdict(PlannerMemory::Verdict::Reason reason, const FileUse& use, DiskLevel level,
                                    std::int64_t now_ms);

}  // namespace braid::storage
