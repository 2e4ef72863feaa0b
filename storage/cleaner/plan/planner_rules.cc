#include "storage/cleaner/plan/planner_rules.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <utility>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/prices.h"

namespace braid::storage {
namespace {

/// The first file that is not needed for the wanted moves to make up `bytes`, among those up to `last`.
std::optional<LogPosition> find_excluded_file(const Survey& survey, const Boundaries& wanted, std::int64_t bytes,
                                              LogPosition last) {
  std::map<LogPosition, std::int64_t> file_bytes;
  for (const auto& [index, boundary] : wanted) {
    for (const Span& span : spans_between(survey[index], survey[index].entry.boundary, boundary)) {
      if (span.log_file > last) break;
      if (span.log_file) file_bytes[*span.log_file] += span.bytes;
    }
  }
  for (const auto& [file, moved_bytes] : file_bytes) {
    if (bytes <= 0) return file;
    bytes -= moved_bytes;
  }
  return std::nullopt;
}

}  // namespace

bool request_file(const FileUse& use, Plan& plan) {
  plan.wanted_files.push_back(use.file.position);
  return !use.is_merged;
}

std::span<const Span> spans_between(const SurveyedPartition& partition, Offset from, Offset end) {
  const auto first = std::ranges::upper_bound(partition.spans, from, {}, &Span::end);
  return {first, std::ranges::lower_bound(first, partition.spans.end(), std::max(from, end), {}, &Span::begin)};
}

Boundaries find_pins(const Survey& survey, std::span<const FileUse* const> files, Plan& plan,
                     const std::function<bool(const SurveyedPartition&, const Span&, const FileUse&)>& is_left) {
  const auto position_of = [](const FileUse* use) { return use->file.position; };
  ++plan.examined_files;
  Boundaries pins;
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (partition.internal) continue;
    const auto end =
        std::ranges::upper_bound(partition.spans, std::optional(position_of(files.back())), {}, &Span::log_file);
    for (const Span& span : std::views::reverse(std::span(partition.spans.begin(), end))) {
      if (!span.log_file) break;
      const auto later = std::ranges::upper_bound(files, std::max(span.last_log_file, *span.log_file), {}, position_of);
      if (later == files.begin()) break;
      const FileUse& use = **std::prev(later);
      if (use.file.position < span.log_file || is_left(partition, span, use)) continue;
      pins.emplace_hint(pins.end(), index, span.end);
      break;
    }
  }
  return pins;
}

bool exceeds_share(const DirectoryState& state, std::int64_t bytes, std::int64_t live_bytes_per_byte) {
  std::int64_t largest_bytes = 0;
  for (const FileUse& use : state.files) largest_bytes = std::max(largest_bytes, use.file.bytes);
  bytes -= 2 * largest_bytes;
  for (auto partition = state.survey.begin(); partition != state.survey.end() && bytes > 0; ++partition)
    bytes -= partition->live_bytes() / live_bytes_per_byte;
  return bytes > 0;
}

std::int64_t expiry_ms(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms) {
  if (partition.policy.retention.ms < 0 || span.end > std::min(partition.stable_end, partition.retained_from))
    return INT64_MAX;
  // A span cannot expire before those that precede it. One with later timestamps is noticed once it is the first.
  const std::int64_t age_from_ms =
      std::max(partition.age_from_ms(partition.spans.front(), now_ms), partition.age_from_ms(span, now_ms));
  return partition.due_ms(
      std::clamp<std::int64_t>(age_from_ms, 0, std::max<std::int64_t>(partition.stamp_ms(now_ms), 0)),
      partition.policy.retention.ms);
}

void raise_boundaries(Boundaries& boundaries, const Boundaries& to) {
  for (const auto& [index, boundary] : to) boundaries[index] = std::max(boundaries[index], boundary);
}

// The search covers twice as many files each time, so its cost follows what is kept and not the whole backlog.
Boundaries limit_to_oldest_files(const DirectoryState& state, Boundaries wanted, std::int64_t bytes) {
  std::optional<LogPosition> excluded;
  for (std::size_t count = 2; !excluded && count / 2 < state.files.size(); count *= 2) {
    const LogPosition last = state.files[std::min(count, state.files.size()) - 1].file.position;
    excluded = find_excluded_file(state.survey, wanted, bytes, last);
  }
  if (!excluded) return wanted;
  for (auto& [index, boundary] : wanted) {
    const auto later = std::ranges::lower_bound(state.survey[index].spans, excluded, {}, &Span::log_file);
    if (later != state.survey[index].spans.end()) boundary = std::min(boundary, later->begin);
  }
  std::erase_if(wanted, [&](const auto& each) { return each.second <= state.survey[each.first].entry.boundary; });
  return wanted;
}

Boundaries fit_to_disk(const DirectoryState& state, Boundaries wanted, std::int64_t room_bytes) {
  for (std::int64_t bytes = std::min(room_bytes, kRelocatedBytesPerRound); bytes > 0 && !wanted.empty(); bytes /= 2) {
    wanted = limit_to_oldest_files(state, std::move(wanted), bytes);
    if (cost_of(state.survey, wanted).fits(room_bytes, state.disk)) return wanted;
  }
  return {};
}

std::int64_t spare_bytes(const DirectoryState& state) {
  return std::max<std::int64_t>(state.disk.available_bytes - state.resuming_bytes, 0) / 2;
}

const PlannerMemory::Verdict* find_verdict(const PlannerMemory::Verdicts& verdicts, const FileUse& use,
                                           std::int64_t now_ms) {
  const auto verdict = verdicts.find(use.file.position);
  const bool holds =
      verdict != verdicts.end() && verdict->second.user_bytes == use.user_bytes && now_ms < verdict->second.until_ms;
  return holds ? &verdict->second : nullptr;
}

PlannerMemory::Verdict make_verdict(PlannerMemory::Verdict::Reason reason, const FileUse& use, DiskLevel level,
                                    std::int64_t now_ms) {
  const std::int64_t lasts_ms_max = level == DiskLevel::kFull ? kReclaimingPauseMs : kVerdictMsMax;
  const std::int64_t lasts_ms = std::min((now_ms - use.file.created_ms) / kFileAgesPerVerdict, lasts_ms_max);
  return {.reason = reason, .user_bytes = use.user_bytes, .until_ms = now_ms + lasts_ms};
}

}  // namespace braid::storage
