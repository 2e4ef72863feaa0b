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
  Result<Work> copy(SurveyedPartition& partition, Offset boundary);
  bool is_full() const { return copies_.size() >= kRelocatedPerCommit; }
  /// The offset after the last batch copied.
  Offset end() const { return copies_.back().boundary.offset; }
  Result<void> commit();

 private:
  struct Copy {
    SurveyedPartition partition;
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

Result<Work> RelocationRun::copy(SurveyedPartition& partition, Offset boundary) {
  bool exists = false;
  const auto refresh = [&] {
    exists = access_.exists(partition);
    if (exists) access_.refresh(partition);
  };
  TRY_DO(access_.host().on_lane(refresh));
  if (!exists) return Work::kDone;

  const RelocationEntry& entry = partition.entry;
  const CleaningPolicy& policy = partition.configured;
  const std::int64_t after_ms = policy.relocate_after_ms;
  // Compaction replaces whole segments, so their size decides how much free space it needs.
  RelocatedWriter writer(
      access_.store().relocated_files(), entry,
      policy.compacts ? std::min(policy.segment_bytes, access_.range_bytes()) : policy.segment_bytes);
  bool is_interrupted = false;
  CutTracker tracker(partition.spans, entry.boundary);
  const auto append = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    const Offset next{batch.next_offset()};
    if (next > boundary && later_by(partition.age_from_ms(next, batch.max_timestamp(), now_ms_), after_ms) > now_ms_)
      return ScanStep::kStop;
    if (!prepared_) TRY_DO(access_.prepare_segments());
    prepared_ = true;
    access_.sweep_later(entry.key);
    TRY_DO(writer.append(batch.bytes()));
    tracker.pass(batch);
    access_.spend(2 * batch.bytes().size());
    is_interrupted = access_.step_is_over();
    return continue_if(!is_interrupted);
  };
  const Offset end = after_ms < 0 ? boundary : std::max(boundary, partition.stable_end);
  TRY_DO(access_.scan(partition, entry.boundary, end, append));
  if (writer.written_bytes() == 0) return Work::kDone;
  TRY(std::vector<RelocatedSegment> segments, writer.finish());
  copies_.push_back({partition, std::move(segments), tracker.cut()});
  bytes_ += writer.written_bytes();
  return done_if(!is_interrupted);
}

Result<void> RelocationRun::sync_segments() {
  RelocatedFiles& files = access_.store().relocated_files();
  if (copies_.size() > kRelocatedSyncedSinglyMax) return files.file_system().sync_all();
  for (const Copy& each : copies_) {
    const RelocationEntry& before = each.partition.entry;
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
    if (!access_.exists(each.partition)) return LogPosition{0};
    RelocationEntry changed = each.partition.entry;
    changed.segments = each.segments;
    changed.boundary = each.boundary.offset;
    return access_.store().commit(each.partition.id, std::move(changed), each.boundary.dead_bytes);
  };
  TRY_DO(access_.change_each(copies_.size(), record));
  access_.counters().relocated_bytes += bytes_;
  return access_.sync();
}

}  // namespace

void RelocationJob::schedule(const Survey& survey, const RelocationPlan& plan) {
  cancel();
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (const auto planned = plan.boundaries.find(index); planned != plan.boundaries.end()) {
      planned_.put(partition);
      boundaries_[partition.id] = planned->second;
    } else if (partition.policy.relocate_after_ms >= 0 && partition.is_in_shared_files()) {
      by_age_.put(partition);
    }
  }
}

Result<void> RelocationJob::step(std::int64_t now_ms, std::optional<PartitionId> excluded) {
  RelocationRun run(access_, now_ms);
  do {
    const bool is_planned = has_planned_work();
    SurveyedPartition partition = (is_planned ? planned_ : by_age_).take();
    if (partition.id == excluded) continue;
    const Offset boundary = is_planned ? boundaries_.at(partition.id) : Offset{0};
    const Result<Work> work = run.copy(partition, boundary);
    if (work.has_error()) TRY_DO(access_.contain(work.error(), "relocation", partition));
    if (is_disk_full(work)) cancel();
    if (work.has_value() && *work == Work::kRemains)
      (is_planned && run.end() < boundary ? planned_ : by_age_).put(partition);
  } while (has_work() && !run.is_full() && !access_.step_is_over());
  const Result<void> committed = run.commit();
  if (committed.has_error()) cancel();
  return committed;
}

void RelocationJob::cancel() {
  planned_.clear();
  boundaries_.clear();
  by_age_.clear();
}

Result<void> rewrite_catalog(StoreAccess& access) {
  RelocatingStore& store = access.store();
  std::optional<PartitionId> catalog;
  std::vector<PartitionId> partitions;
  Cut cut;
  const auto begin = [&] {
    catalog = store.catalog().partition();
    if (!catalog) return;
    cut.offset = store.view(*catalog).end;
    partitions = store.partitions();
  };
  TRY_DO(access.host().on_lane(begin));
  if (!catalog) return protocol::ok();
  TRY_DO(access.change_each(partitions.size(),
                            [&](std::size_t index) { return store.catalog().rewrite(partitions[index]); }));
  TRY_DO(access.sync());
  return access.change_each(1, [&](std::size_t) { return store.expire(*catalog, cut); });
}

}  // namespace braid::storage
