#include "storage/relocation/relocated_reader.h"

#include <algorithm>
#include <cstdint>

#include "storage/errors.h"
#include "storage/relocation/limits.h"

namespace braid::storage {
namespace {

/// The generation of a ReadPlan whose source is a RelocatedRead. The wrapped store counts up from 0.
constexpr std::uint64_t kRelocatedPlan = UINT64_MAX;

struct RelocatedRead {
  std::shared_ptr<const RelocationEntry> entry;
  std::uint64_t catalog_version = 0;
  std::uint64_t segment_truncations = 0;
};

const RelocatedSegment& segment_to_read(const ReadPlan& plan, const RelocationEntry& entry) {
  return *std::ranges::upper_bound(entry.segments, plan.request.from, {},
                                   [](const RelocatedSegment& segment) { return segment.info.end; });
}

}  // namespace

bool RelocatedReader::is_relocated(const ReadPlan& plan) { return plan.generation == kRelocatedPlan; }

bool RelocatedReader::is_in_segments(PartitionId partition, Offset offset) const {
  const auto* const tracked = table_.find(partition);
  return tracked != nullptr && tracked->owns_start() && offset < tracked->entry->boundary;
}

Result<ReadPlan> RelocatedReader::plan_read(PartitionId partition, const ReadRequest& request) {
  if (!is_in_segments(partition, request.from)) return inner_.plan_read(partition, request);
  const auto* const tracked = table_.find(partition);
  if (request.from < tracked->entry->start) return make_error_code(StorageErrc::offset_out_of_range);
  ReadPlan plan{.partition = partition,
                .request = request,
                .generation = kRelocatedPlan,
                .from_memory = false,
                .source = std::make_shared<RelocatedRead>(
                    RelocatedRead{tracked->entry, table_.version(), table_.segment_truncations()})};
  plan.segment_end = segment_to_read(plan, *tracked->entry).info.end;
  return plan;
}

Result<ReadBatches> RelocatedReader::read(const ReadPlan& plan) {
  Result<ReadBatches> result = is_relocated(plan) ? read_relocated(plan) : inner_.read(plan);
  if (result.has_error()) handle_error(plan, result);
  return result;
}

Result<ReadBatches> RelocatedReader::read_relocated(const ReadPlan& plan) {
  const auto& planned = *static_cast<const RelocatedRead*>(plan.source.get());
  Result<ReadBatches> result =
      files_.read(planned.entry->key, segment_to_read(plan, *planned.entry), plan.request, plan.mappings);
  if (planned.segment_truncations != table_.segment_truncations()) return make_error_code(StorageErrc::stale_read);
  if (result.has_value()) return result;
  // Compaction or retention may have deleted the segment after the plan.
  if (planned.catalog_version != table_.version()) return make_error_code(StorageErrc::stale_read);
  return is_missing(result.error()) ? make_error_code(StorageErrc::corrupt) : result.error();
}

void RelocatedReader::handle_error(const ReadPlan& plan, Result<ReadBatches>& failed) {
  // The wrapped store cannot tell records that were relocated after the plan from deleted ones. A new plan can.
  if (!is_relocated(plan) && failed.error() == make_error_code(StorageErrc::offset_out_of_range) &&
      table_.version() > 0)
    failed = make_error_code(StorageErrc::stale_read);
  if (failed.error() != make_error_code(StorageErrc::corrupt)) return;
  std::optional<FilePosition> place;
  // A consumer repeats its fetch, and the search takes many reads. It therefore continues from the last result.
  std::optional<Offset> resume = find_resume_offset(plan.partition, plan.request.from);
  const Offset damaged = resume ? Offset{resume->value - 1} : plan.request.from;
  if (is_relocated(plan)) {
    const RelocationEntry& planned = *static_cast<const RelocatedRead*>(plan.source.get())->entry;
    place = files_.find_damage(planned.key, segment_to_read(plan, planned), plan.request);
    resume = files_.find_readable(planned.key, planned.segments, damaged);
  } else {
    place = layout_.find_damage(plan);
    resume = layout_.find_readable(plan, damaged);
  }
  if (place) {
    const std::lock_guard lock(mutex_);
    if (damage_.size() >= kRecentDamageMax) damage_.pop_back();
    damage_.push_front({plan.partition, plan.request.from, *std::move(place), resume});
  }
  if (on_corrupt_) on_corrupt_(plan.partition, plan.request.from);
}

std::optional<FilePosition> RelocatedReader::find_damage(PartitionId partition, Offset from) const {
  const std::lock_guard lock(mutex_);
  for (const Damage& each : damage_)
    if (each.partition == partition && each.from == from) return each.place;
  return std::nullopt;
}

std::optional<Offset> RelocatedReader::find_resume_offset(PartitionId partition, Offset from) const {
  const std::lock_guard lock(mutex_);
  for (const Damage& each : damage_)
    if (each.partition == partition && each.from == from) return each.resume;
  return std::nullopt;
}

}  // namespace braid::storage
