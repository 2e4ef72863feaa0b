#include "storage/commitlog/read/sweep_plan.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "storage/commitlog/read/batch_collector.h"
#include "storage/commitlog/read/limits.h"
#include "storage/env/io_admission.h"
#include "storage/env/mapping_limits.h"

namespace braid::storage {
namespace {

using SweepParts = std::span<const SweepPart>;
using Positions = protocol::RecycledVector<LogPosition>;

constexpr LogPosition kNoSweepEnd{INT64_MAX};

std::optional<LogPosition> median_position(Positions positions, std::size_t count_min) {
  if (positions.size() < count_min) return std::nullopt;
  const auto median = std::next(positions.begin(), std::ssize(positions) / 2);
  std::ranges::nth_element(positions, median);
  return *median;
}

/// A few partitions may have windows of their own.
std::optional<LogPosition> common_window_end(SweepParts parts) {
  Positions ends;
  for (const SweepPart& part : parts)
    if (part.window_end != kNoSweepEnd) ends.push_back(part.window_end);
  return median_position(std::move(ends), 1);
}

/// Where most of the partitions reach their byte limits.
std::optional<LogPosition> common_limit_end(SweepParts parts) {
  Positions ends;
  for (const SweepPart& part : parts)
    if (part.limited && part.count > 0) ends.push_back(part.extents[part.count - 1].begin);
  return median_position(std::move(ends), kPartitionsEndingTogetherMin);
}

/// Where the entries of all partitions add up to `bytes`, if they have more.
std::optional<LogPosition> end_after_bytes(SweepParts parts, std::int64_t bytes) {
  protocol::RecycledVector<Extent> all;
  std::int64_t all_bytes = 0;
  for (const SweepPart& part : parts) {
    for (const Extent& extent : part.extents.first(part.count)) {
      all.push_back(extent);
      all_bytes += extent.size_bytes;
    }
  }
  if (all_bytes <= bytes) return std::nullopt;
  std::ranges::sort(all, {}, &Extent::begin);
  auto last = all.begin();
  for (; bytes > last->size_bytes; ++last) bytes -= last->size_bytes;
  return LogPosition{last->begin.value + last->size_bytes};
}

// Equal byte limits let the partitions drift apart in the log, and those in front then read it a batch at a time. With
// ends_together, each keeps a quarter of its batches, so that one that is far ahead of the others is not starved.
std::size_t count_up_to(LogPosition end, const SweepPart& part, bool ends_together) {
  const std::span<const Extent> admitted = part.extents.first(part.count);
  const auto below =
      static_cast<std::size_t>(std::ranges::lower_bound(admitted, end, {}, &Extent::begin) - admitted.begin());
  if (!ends_together) return below;
  return part.limited ? std::min(part.count, std::max(below, part.count / 4) + 1) : part.count;
}

LogPosition begin_of_load(const SweepPlan::Load& load) { return load.demand.span.begin; }

void add_loads(std::span<const Extent> extents, const LogGeometry& geometry, LogPosition tail_begin, SweepPlan& plan) {
  for (auto next = extents.begin(); next != extents.end() && next->begin < tail_begin;) {
    const LogPosition file_end = geometry.next_file(next->begin);
    auto load = std::ranges::lower_bound(plan.loads, geometry.file_of(next->begin), {}, begin_of_load);
    if (load == plan.loads.end() || begin_of_load(*load) >= file_end) load = plan.loads.emplace(load);
    for (; next != extents.end() && next->begin < std::min(file_end, tail_begin); ++next) {
      load->demand.add(*next);
      plan.demand.add(*next);
    }
  }
}

// The kernel's read-ahead loads large folios, which cost a quarter of the CPU time of requested pages. But near the
// tail it would load blocks that are about to be written.
bool suits_kernel_read_ahead(const Demand& demand, const LogGeometry& geometry, LogPosition tail_begin) {
  const bool is_near_tail = geometry.next_file(demand.span.begin) > tail_begin &&
                            demand.span.end.value + kReadAheadMarginBytes > tail_begin.value;
  return demand.density() == Density::kContiguous && !is_near_tail;
}

/// As much again, if the window is worth reading whole.
void add_next_window(SweepParts parts, LogPosition end, LogPosition tail_begin, SweepPlan& plan) {
  Demand demand;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].window_end != end) continue;
    for (const Extent& extent : parts[i].extents.first(plan.counts[i])) demand.add(extent);
  }
  demand.span.end = end;
  if (demand.bytes == 0 || demand.span.bytes() <= 0 || demand.density() == Density::kSparse || end >= tail_begin)
    return;
  const LogPosition next_end{end.value + std::min(demand.span.bytes(), kWindowReadAheadBytesMax)};
  plan.ahead.push_back({end, std::min(next_end, tail_begin)});
}

/// The entries that follow those of this sweep, in pieces that File::read_ahead() takes as scattered.
void add_next_entries(SweepParts parts, LogPosition tail_begin, SweepPlan& plan) {
  constexpr auto kPieceBytes = static_cast<std::int64_t>(kPrefetchBytesMax);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const std::span<const Extent> later = parts[i].extents.subspan(plan.counts[i]);
    for (const Extent& extent : later.first(std::min(later.size(), kSparseReadsAheadMax))) {
      const std::int64_t end = std::min(extent.begin.value + extent.size_bytes, tail_begin.value);
      for (std::int64_t at = extent.begin.value; at < end; at += kPieceBytes)
        plan.ahead.push_back({LogPosition{at}, LogPosition{std::min(at + kPieceBytes, end)}});
    }
  }
  std::ranges::sort(plan.ahead, {}, &Stretch::begin);
  plan.ahead.resize(std::min(plan.ahead.size(), kSparseReadsAheadMax));
}

}  // namespace

void Demand::add(const Extent& entry) {
  const LogPosition end{entry.begin.value + entry.size_bytes};
  span = bytes == 0 ? Stretch{entry.begin, end} : Stretch{std::min(span.begin, entry.begin), std::max(span.end, end)};
  bytes += entry.size_bytes;
  cost_bytes += std::max<std::int64_t>(entry.size_bytes, kIoOperationBytes);
}

Density Demand::density() const {
  if (span.bytes() < 2 * bytes) return Density::kContiguous;
  return span.bytes() <= cost_bytes ? Density::kDense : Density::kSparse;
}

SweepPart admit(std::span<const Extent> extents, const ReadRequest& request, ReadBudget& budget) {
  SweepPart part{.extents = extents, .window_end = request.position_end};
  for (std::size_t bytes = 0; part.count < extents.size(); ++part.count) {
    const Extent& next = extents[part.count];
    if (part.count > 0 && next.begin >= request.position_end) break;
    part.limited = !budget.take(batch_bytes_min(next.size_bytes), bytes, request.bytes_max);
    if (part.limited) break;
    bytes += batch_bytes_min(next.size_bytes);
  }
  return part;
}

bool SweepPlan::is_sequential(LogPosition entry) const {
  const auto later = std::ranges::upper_bound(loads, entry, {}, begin_of_load);
  return later != loads.begin() && entry < std::prev(later)->demand.span.end && std::prev(later)->is_sequential;
}

SweepPlan plan_sweep(SweepParts parts, const ReadBudget& budget, const LogGeometry& geometry, LogPosition tail_begin) {
  SweepPlan plan;
  std::optional<LogPosition> cut;
  if (budget.ends_together) {
    cut = common_limit_end(parts);
  } else if (budget.sweep_bytes > 0) {
    cut = end_after_bytes(parts, static_cast<std::int64_t>(budget.sweep_bytes));
  }
  const std::optional<LogPosition> window_end = common_window_end(parts);
  plan.has_window = window_end.has_value();
  plan.end = std::min(cut.value_or(kNoSweepEnd), window_end.value_or(kNoSweepEnd));

  plan.counts.reserve(parts.size());
  for (const SweepPart& part : parts) {
    plan.counts.push_back(cut ? count_up_to(*cut, part, budget.ends_together) : part.count);
    add_loads(part.extents.first(plan.counts.back()), geometry, tail_begin, plan);
  }
  for (SweepPlan::Load& load : plan.loads)
    load.is_sequential = suits_kernel_read_ahead(load.demand, geometry, tail_begin);

  // The disk would otherwise be idle while the response is sent and the consumer prepares its next request.
  if (window_end) {
    add_next_window(parts, *window_end, tail_begin, plan);
  } else if (!plan.loads.empty() && plan.demand.density() == Density::kSparse) {
    add_next_entries(parts, tail_begin, plan);
  }
  return plan;
}

}  // namespace braid::storage
