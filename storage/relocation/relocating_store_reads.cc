// What readers see of a RelocatingStore: the relocated segments and the wrapped store as one log.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::storage {
namespace {

/// The generation of a ReadPlan whose source is a RelocatedRead. The wrapped store counts up from 0.
constexpr std::uint64_t kRelocatedPlan = UINT64_MAX;

struct RelocatedRead {
  std::shared_ptr<const RelocationEntry> entry;
  std::uint64_t catalog_version = 0;
  std::uint64_t segment_truncations = 0;
};

bool is_relocated(const ReadPlan& plan) { return plan.generation == kRelocatedPlan; }

/// Appends the parts of `whole` at or above the cut.
void append_live(std::span<const Span> whole, const Cut& cut, std::vector<Span>& live) {
  for (Span span : whole) {
    if (span.end <= std::max(cut.offset, span.begin)) continue;
    if (span.begin < cut.offset) {
      const std::int64_t bytes = span.bytes - cut.dead_bytes.value_or(0);
      const double share = static_cast<double>(bytes) / static_cast<double>(std::max<std::int64_t>(span.bytes, 1));
      span.framing_bytes = static_cast<std::int64_t>(static_cast<double>(span.framing_bytes) * share);
      span.begin = cut.offset;
      span.bytes = bytes;
      span.dead_bytes = cut.dead_bytes;
    }
    live.push_back(span);
  }
}

const RelocatedSegment& segment_to_read(const ReadPlan& plan, const RelocationEntry& entry) {
  return *std::ranges::upper_bound(entry.segments, plan.request.from, {},
                                   [](const RelocatedSegment& segment) { return segment.info.end; });
}

}  // namespace

std::vector<PartitionId> RelocatingStore::partitions() const {
  std::vector<PartitionId> all = inner_.partitions();
  if (catalog_.partition()) std::erase(all, *catalog_.partition());
  return all;
}

PartitionView RelocatingStore::view(PartitionId partition) const {
  PartitionView result = inner_.view(partition);
  const Tracked* const tracked = find_tracked(partition);
  if (tracked == nullptr) return result;
  if (layout_->begins_below(partition, tracked->inner_cut.offset))
    result.size_bytes -= tracked->inner_cut.dead_bytes.value_or(0);
  if (tracked->entry == nullptr) return result;
  result.compacted_end = tracked->entry->compaction.clean_end;
  if (!tracked->owns_start()) {
    result.start = std::max(result.start, tracked->entry->start);
    return result;
  }

  const RelocationEntry& recorded = *tracked->entry;
  result.start = tracked->start.shown(progress().synced);
  result.size_bytes += tracked->segment_bytes;
  if (!recorded.segments.empty() && recorded.segments.front().info.base < recorded.start)
    result.size_bytes -= tracked->segments_cut.dead_bytes.value_or(0);
  viewed_epochs_.clear();
  for (const EpochStart& epoch : recorded.epochs)
    if (epoch.start < recorded.boundary) viewed_epochs_.push_back(epoch);
  for (const EpochStart& epoch : result.epochs)
    if (viewed_epochs_.empty() || epoch.epoch > viewed_epochs_.back().epoch) viewed_epochs_.push_back(epoch);
  result.epochs = viewed_epochs_;
  return result;
}

std::vector<Span> RelocatingStore::spans(PartitionId partition) const {
  const Tracked* const tracked = find_tracked(partition);
  std::vector<Span> live;
  if (tracked != nullptr && tracked->entry != nullptr)
    append_live(tracked->entry->spans(), tracked->segments_cut, live);
  append_live(layout_->spans(partition), tracked != nullptr ? tracked->inner_cut : Cut{inner_.view(partition).start},
              live);
  return live;
}

Offset RelocatingStore::find_time(PartitionId partition, std::int64_t timestamp) const {
  const Tracked* const tracked = find_tracked(partition);
  if (tracked == nullptr || !tracked->owns_start()) return inner_.find_time(partition, timestamp);
  for (const RelocatedSegment& segment : tracked->entry->segments)
    if (segment.info.timestamp_max >= timestamp) return std::max(segment.info.base, tracked->entry->start);
  return std::max(inner_.find_time(partition, timestamp), tracked->entry->boundary);
}

Result<ReadPlan> RelocatingStore::plan_read(PartitionId partition, const ReadRequest& request) {
  const Tracked* const tracked = find_tracked(partition);
  if (tracked == nullptr || !tracked->owns_start() || request.from >= tracked->entry->boundary)
    return inner_.plan_read(partition, request);
  if (request.from < tracked->entry->start) return make_error_code(StorageErrc::offset_out_of_range);
  return ReadPlan{.partition = partition,
                  .request = request,
                  .generation = kRelocatedPlan,
                  .from_memory = false,
                  .source = std::make_shared<RelocatedRead>(
                      RelocatedRead{tracked->entry, catalog_version_.load(), segment_truncations_.load()})};
}

Result<ReadBatches> RelocatingStore::read(const ReadPlan& plan) {
  Result<ReadBatches> result = is_relocated(plan) ? read_relocated(plan) : inner_.read(plan);
  if (!is_relocated(plan)) retry_if_relocated(result);
  report_if_corrupt(plan, result);
  return result;
}

ReadResults RelocatingStore::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  ReadResults results;
  // Consecutive plans of the same kind are read together, so that the budget is spent in request order.
  for (std::span<const ReadPlan> rest = plans; !rest.empty();) {
    const bool relocated = is_relocated(rest.front());
    const std::span<const ReadPlan> group(rest.begin(), std::ranges::find(rest, !relocated, is_relocated));
    ReadResults part = relocated ? LogStore::read_many(group, budget) : inner_.read_many(group, budget);
    if (!relocated) {
      for (std::size_t i = 0; i < group.size(); ++i) {
        retry_if_relocated(part[i]);
        report_if_corrupt(group[i], part[i]);
      }
    }
    if (group.size() == plans.size()) return part;
    for (std::size_t i = 0; i < group.size(); ++i) {
      if (part[i].has_value()) apply_budget(*part[i], group[i].request.bytes_max, budget);
      results.push_back(std::move(part[i]));
    }
    rest = rest.subspan(group.size());
  }
  return results;
}

// The wrapped store cannot tell records that were relocated after the plan from deleted ones. A new plan can.
void RelocatingStore::retry_if_relocated(Result<ReadBatches>& result) const {
  if (result.has_error() && result.error() == make_error_code(StorageErrc::offset_out_of_range) &&
      catalog_version_.load() > 0)
    result = make_error_code(StorageErrc::stale_read);
}

void RelocatingStore::report_if_corrupt(const ReadPlan& plan, const Result<ReadBatches>& result) {
  if (result.has_value() || result.error() != make_error_code(StorageErrc::corrupt)) return;
  std::optional<FilePosition> place;
  if (is_relocated(plan)) {
    const RelocationEntry& planned = *static_cast<const RelocatedRead*>(plan.source.get())->entry;
    place = files_.find_damage(planned.key, segment_to_read(plan, planned), plan.request);
  } else {
    place = layout_->find_damage(plan);
  }
  if (place) damage_.add(plan.partition, plan.request.from, *std::move(place));
  if (on_corrupt_) on_corrupt_(plan.partition, plan.request.from);
}

Result<ReadBatches> RelocatingStore::read_relocated(const ReadPlan& plan) {
  const auto& planned = *static_cast<const RelocatedRead*>(plan.source.get());
  Result<ReadBatches> result =
      files_.read(planned.entry->key, segment_to_read(plan, *planned.entry), plan.request, plan.mappings);
  if (planned.segment_truncations != segment_truncations_.load()) return make_error_code(StorageErrc::stale_read);
  if (result.has_value()) return result;
  // Compaction or retention may have deleted the segment after the plan.
  if (planned.catalog_version != catalog_version_.load()) return make_error_code(StorageErrc::stale_read);
  return is_missing(result.error()) ? make_error_code(StorageErrc::corrupt) : result.error();
}

}  // namespace braid::storage
