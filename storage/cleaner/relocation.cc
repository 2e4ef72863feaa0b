#include "storage/cleaner/relocation.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/relocation/relocated_writer.h"

namespace braid::storage {
namespace {

/// Copies partitions one after the other and commits them in groups, which share their fsyncs.
class RelocationRun {
 public:
  RelocationRun(StoreAccess& access, std::int64_t now_ms) : access_(access), now_ms_(now_ms) {}

  /// Copies the batches below `boundary`, and those after it that are old enough.
  Result<void> copy(SurveyedPartition& partition, Offset boundary);
  bool is_full() const { return copies_.size() >= kRelocatedPerCommit || bytes_ >= kRelocatedBytesPerCommit; }
  Result<void> commit();

 private:
  struct Copy {
    SurveyedPartition* partition = nullptr;
    std::vector<RelocatedSegment> segments;
    Cut boundary;
  };

  Result<void> sync_segments();

  StoreAccess& access_;
  const std::int64_t now_ms_;
  bool prepared_ = false;
  std::vector<Copy> copies_;
  std::int64_t bytes_ = 0;
};

Result<void> RelocationRun::copy(SurveyedPartition& partition, Offset boundary) {
  const RelocationEntry& entry = partition.entry;
  const std::int64_t after_ms = partition.policy.relocate_after_ms;
  RelocatedWriter writer(access_.store().relocated_files(), entry, partition.policy.segment_bytes);
  CutTracker tracker(partition.spans, entry.boundary);
  const auto append = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    const Offset end{batch.next_offset()};
    if (end > boundary && later_by(partition.age_from_ms(end, batch.max_timestamp(), now_ms_), after_ms) > now_ms_)
      return ScanStep::kStop;
    if (!prepared_) TRY_DO(access_.prepare_segments());
    prepared_ = true;
    access_.sweep_later(entry.key);
    TRY_DO(writer.append(batch.bytes()));
    tracker.pass(batch);
    TRY_DO(access_.throttle(2 * batch.bytes().size()));
    return continue_if(end < boundary || writer.written_bytes() < kRelocatedBytesPerRound);
  };
  TRY_DO(access_.scan(partition, entry.boundary, after_ms < 0 ? boundary : partition.stable_end, append));
  if (writer.written_bytes() == 0) return protocol::ok();
  TRY(std::vector<RelocatedSegment> segments, writer.finish());
  copies_.push_back({&partition, std::move(segments), tracker.cut()});
  bytes_ += writer.written_bytes();
  return protocol::ok();
}

Result<void> RelocationRun::sync_segments() {
  RelocatedFiles& files = access_.store().relocated_files();
  if (copies_.size() > kRelocatedSyncedSinglyMax) return files.file_system().sync_all();
  for (const Copy& each : copies_) {
    const RelocationEntry& before = each.partition->entry;
    TRY_DO(
        files.sync(before.key, std::span(each.segments).subspan(std::max<std::size_t>(before.segments.size(), 1) - 1)));
  }
  return protocol::ok();
}

Result<void> RelocationRun::commit() {
  if (copies_.empty()) return protocol::ok();
  TRY_DO(sync_segments());
  const auto record = [&](std::size_t index) -> Result<LogPosition> {
    const Copy& each = copies_[index];
    if (!access_.exists(*each.partition)) return LogPosition{0};
    RelocationEntry changed = each.partition->entry;
    changed.segments = each.segments;
    changed.boundary = each.boundary.offset;
    auto position = access_.store().commit(each.partition->id, std::move(changed), each.boundary.dead_bytes);
    access_.refresh(*each.partition);
    return position;
  };
  TRY_DO(access_.change_each(copies_.size(), record));
  access_.counters().relocated_bytes += std::exchange(bytes_, 0);
  copies_.clear();
  return access_.sync();
}

}  // namespace

Result<void> relocate(StoreAccess& access, Survey& survey, const RelocationPlan& plan, std::int64_t now_ms) {
  RelocationRun run(access, now_ms);
  for (std::size_t index = 0; index < survey.size(); ++index) {
    SurveyedPartition& partition = survey[index];
    const auto planned = plan.boundaries.find(index);
    const bool is_planned = planned != plan.boundaries.end();
    const bool in_commit_log = !partition.spans.empty() && partition.spans.back().log_file;
    if (!is_planned && (partition.policy.relocate_after_ms < 0 || !in_commit_log)) continue;
    const Result<void> copied = run.copy(partition, is_planned ? planned->second : Offset{0});
    TRY_DO(access.contain(copied, "relocation", partition));
    if (copied.has_error() && is_disk_full(copied.error())) break;
    if (run.is_full()) TRY_DO(run.commit());
  }
  return run.commit();
}

Result<void> rewrite_catalog(StoreAccess& access) {
  RelocatingStore& store = access.store();
  std::optional<PartitionId> catalog;
  std::vector<PartitionId> partitions;
  Cut cut;
  const auto begin = [&] {
    catalog = store.catalog_partition();
    if (!catalog) return;
    cut.offset = store.view(*catalog).end;
    partitions = store.partitions();
  };
  TRY_DO(access.host().on_lane(begin));
  if (!catalog) return protocol::ok();
  TRY_DO(
      access.change_each(partitions.size(), [&](std::size_t index) { return store.rewrite_entry(partitions[index]); }));
  TRY_DO(access.sync());
  return access.change_each(1, [&](std::size_t) { return store.expire(*catalog, cut); });
}

}  // namespace braid::storage
