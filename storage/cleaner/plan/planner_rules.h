#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "storage/cleaner/plan/directory_state.h"
#include "storage/cleaner/plan/planner.h"

// The parts of plan_cleaning(): one for each reason to move records, and what they share. All are pure. None walks
// through the files of a partition further than it would move them.
namespace braid::storage {

/// Both return their moves, and enter their other decisions and their verdicts into the plan. The partitions in
/// `scattered` are about to move in any case.
Boundaries plan_for_space(const DirectoryState& state, const Boundaries& scattered, Plan& plan);
Boundaries plan_for_erasure(const DirectoryState& state, Plan& plan);

/// The partitions whose records in the CommitLog are scattered and worth a copy.
Boundaries find_scattered(const DirectoryState& state, PlannerMemory& memory);
/// Which of them move now.
Boundaries plan_for_scattered(const DirectoryState& state, Boundaries scattered, PlannerMemory& memory);
/// Whether the records up to the end of the span will be deleted within kExpiresShortlyMs.
bool expires_shortly(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms);
/// Whether so many dead bytes in the CommitLog exceed one for each `live_bytes_per_byte` live ones, plus two files.
bool exceeds_share(const DirectoryState& state, std::int64_t bytes, std::int64_t live_bytes_per_byte);

/// Asks the next survey to list the file. Returns false if this one has not, so that it cannot be examined yet.
bool request_file(const FileUse& use, Plan& plan);
/// The partition's spans that hold offsets of [from, end).
std::span<const Span> spans_between(const SurveyedPartition& partition, Offset from, Offset end);
/// The moves that empty these files, which are oldest first, except for the spans that are left to retention. The
/// newest must not be merged. A merged span moves whole if it may have records in one of the others.
Boundaries find_pins(const Survey& survey, std::span<const FileUse* const> files, Plan& plan,
                     const std::function<bool(const SurveyedPartition&, const Span&, const FileUse&)>& is_left);
/// When the span will have expired by retention.ms, or INT64_MAX if that is not to be expected.
std::int64_t expiry_ms(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms);
void raise_boundaries(Boundaries& boundaries, const Boundaries& to);
/// Keeps the moves out of as many of the oldest files as make up `bytes`.
Boundaries limit_to_oldest_files(const DirectoryState& state, Boundaries wanted, std::int64_t bytes);
/// Keeps the moves out of as many of the oldest files as fit into `room_bytes`, which may be none.
Boundaries fit_to_disk(const DirectoryState& state, Boundaries wanted, std::int64_t room_bytes);
/// What moves that free little or no space may take: half of what the disk has to spare.
std::int64_t spare_bytes(const DirectoryState& state);

/// Null unless the file has a verdict that still holds.
const PlannerMemory::Verdict* find_verdict(const PlannerMemory::Verdicts& verdicts, const FileUse& use,
                                           std::int64_t now_ms);
PlannerMemory::Verdict make_verdict(PlannerMemory::Verdict::Reason reason, const FileUse& use, DiskLevel level,
                                    std::int64_t now_ms);

}  // namespace braid::storage
