#include "storage/cleaner/compaction.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "storage/compaction/compactor.h"
#include "storage/errors.h"
#include "storage/relocation/relocated_writer.h"

namespace braid::storage {
namespace {

class PartitionCompaction {
 public:
  PartitionCompaction(StoreAccess& access, SurveyedPartition& partition, std::int64_t now_ms)
      : access_(access), partition_(partition), policy_(partition.policy), now_ms_(now_ms) {}

  Offset dirty_begin() const { return std::max(partition_.entry.start, partition_.entry.compaction.clean_end); }
  /// The offset up to which compaction is due, if it is.
  Result<std::optional<Offset>> find_due_end();
  Result<void> run_pass(Offset end, std::size_t key_bytes_max);

 private:
  struct Dirty {
    Offset end;
    std::int64_t bytes = 0;
  };

  bool is_older(Offset end, std::int64_t timestamp, std::int64_t age_ms) const {
    return age_ms == 0 || later_by(partition_.age_from_ms(end, timestamp, now_ms_), age_ms) <= now_ms_;
  }
  /// The age of the batch at `from`, or 0 if there is none.
  Result<std::int64_t> load_age_ms(Offset from);
  Result<Dirty> find_cleanable();
  Result<void> rewrite(Compactor& compactor);

  StoreAccess& access_;
  SurveyedPartition& partition_;
  const CleaningPolicy& policy_;
  const std::int64_t now_ms_;
};

Result<std::int64_t> PartitionCompaction::load_age_ms(Offset from) {
  std::int64_t from_ms = now_ms_;
  const auto judge = [&](const protocol::RecordBatch& batch) {
    from_ms = partition_.age_from_ms(Offset{batch.next_offset()}, batch.max_timestamp(), now_ms_);
    return ScanStep::kStop;
  };
  TRY_DO(access_.scan(partition_, from, partition_.stable_end, judge));
  return now_ms_ - std::min(from_ms, now_ms_);
}

Result<PartitionCompaction::Dirty> PartitionCompaction::find_cleanable() {
  Dirty dirty{.end = dirty_begin()};
  const auto take = [&](Offset end, std::int64_t timestamp, std::int64_t bytes) {
    if (end > partition_.stable_end || !is_older(end, timestamp, policy_.compaction_lag_ms_min)) return false;
    dirty = {end, dirty.bytes + bytes};
    return true;
  };
  for (const Span& span : partition_.spans) {
    if (span.end <= dirty.end) continue;
    // Kafka leaves the active segment alone. Records in an active file are cleanable once Kafka would have rolled it.
    if (span.place == Span::Place::kActive && span.bytes < policy_.segment_bytes) {
      TRY(const std::int64_t age_ms, load_age_ms(dirty.end));
      if (age_ms < std::min(policy_.segment_ms, policy_.compaction_lag_ms_max)) break;
    }
    if (take(span.end, span.timestamp_max, span.bytes)) continue;
    const auto take_batch = [&](const protocol::RecordBatch& batch) {
      return continue_if(take(Offset{batch.next_offset()}, batch.max_timestamp(), std::ssize(batch.bytes())));
    };
    TRY_DO(access_.scan(partition_, dirty.end, std::min(span.end, partition_.stable_end), take_batch));
    break;
  }
  return dirty;
}

Result<std::optional<Offset>> PartitionCompaction::find_due_end() {
  std::int64_t clean_bytes = 0;
  for (const Span& span : partition_.spans)
    if (span.end <= dirty_begin()) clean_bytes += span.bytes;
  const auto is_dirty_enough = [&](std::int64_t bytes) {
    return static_cast<double>(bytes) > policy_.dirty_ratio_min * static_cast<double>(clean_bytes + bytes);
  };
  const RelocationEntry& entry = partition_.entry;
  const bool tombstones_due = dirty_begin() > entry.start && entry.compaction.horizon_ms.value_or(INT64_MAX) <= now_ms_;
  bool overdue = false;
  if (policy_.compaction_lag_ms_max < INT64_MAX) {
    TRY(const std::int64_t age_ms, load_age_ms(dirty_begin()));
    overdue = age_ms >= policy_.compaction_lag_ms_max;
  }
  if (!tombstones_due && !overdue && !is_dirty_enough(partition_.live_bytes() - clean_bytes))
    return std::optional<Offset>{};
  TRY(const Dirty dirty, find_cleanable());
  const bool is_due = tombstones_due || (overdue && dirty.bytes > 0) || is_dirty_enough(dirty.bytes);
  return is_due ? std::optional(dirty.end) : std::nullopt;
}

Result<void> PartitionCompaction::run_pass(Offset end, std::size_t key_bytes_max) {
  Compactor::Options options{
      .dirty_begin = dirty_begin(),
      .key_bytes_max = key_bytes_max,
      .now_ms = now_ms_,
      .delete_horizon_ms = later_by(now_ms_, std::min(policy_.delete_retention_ms, INT64_MAX / 2))};
  CleanerHost& host = access_.host();
  // A replay after a restart can list aborted transactions of the clean part again. This pass drops them too.
  const Offset start = partition_.entry.start;
  TRY_DO(host.on_lane([&] { options.constraints = host.constraints(partition_.entry.key, start, end); }));
  const bool removes_aborted = !options.constraints.aborted.empty();
  Compactor compactor(std::move(options));
  const auto scan = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    TRY_DO(access_.throttle(batch.bytes().size()));
    TRY_DO(compactor.scan(batch));
    return continue_if(!compactor.is_full());
  };
  TRY_DO(access_.scan(partition_, dirty_begin(), end, scan));
  TRY_DO(rewrite(compactor));
  if (removes_aborted) {
    TRY_DO(access_.sync());
    TRY_DO(host.on_lane([&] { host.compacted(partition_.entry.key, compactor.scanned_end()); }));
  }
  if (compactor.oversized_batches() > 0)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "compaction of " + partition_.name() + " kept " +
                              std::to_string(compactor.oversized_batches()) +
                              " batches that are too large to decompress, and the tombstones after them");
  return access_.sweep();
}

Result<void> PartitionCompaction::rewrite(Compactor& compactor) {
  const RelocationEntry& before = partition_.entry;
  // Segments are replaced whole.
  Offset end = compactor.scanned_end();
  auto kept = before.segments.begin();
  for (; kept != before.segments.end() && kept->info.base < compactor.scanned_end(); ++kept)
    end = std::max(end, kept->info.end);

  RelocationEntry changed = before;
  changed.segments.clear();
  ++changed.generation;
  RelocatedFiles& files = access_.store().relocated_files();
  RelocatedWriter writer(files, changed, policy_.segment_bytes);
  CutTracker tracker(partition_.spans, before.start);
  const auto filter = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    TRY(const ByteView remains, compactor.filter(batch, batch.next_offset() >= end.value));
    if (!remains.empty()) TRY_DO(writer.append(remains));
    tracker.pass(batch);
    TRY_DO(access_.throttle(batch.bytes().size() + remains.size()));
    return ScanStep::kContinue;
  };
  access_.sweep_later(before.key);
  TRY_DO(access_.scan(partition_, before.start, end, filter));
  TRY(changed.segments, writer.finish());
  TRY_DO(files.sync(before.key, changed.segments));
  changed.segments.insert(changed.segments.end(), kept, before.segments.end());
  changed.boundary = changed.segments.back().info.end;
  changed.compaction = {compactor.scanned_end(), compactor.next_horizon_ms()};

  return access_.change_each(1, [&](std::size_t) -> Result<LogPosition> {
    if (!access_.is_current(partition_)) return make_error_code(StorageErrc::stale_read);
    TRY(const LogPosition position, access_.store().commit(partition_.id, changed, tracker.cut().dead_bytes));
    access_.refresh(partition_);
    ++access_.counters().compactions;
    access_.counters().compaction_written_bytes += writer.written_bytes();
    return position;
  });
}

}  // namespace

Result<void> compact_if_due(StoreAccess& access, SurveyedPartition& partition, std::size_t key_bytes_max,
                            std::int64_t now_ms) {
  PartitionCompaction compaction(access, partition, now_ms);
  TRY(const std::optional<Offset> end, compaction.find_due_end());
  if (!end) return protocol::ok();
  TRY_DO(access.prepare_segments());
  do {
    TRY_DO(compaction.run_pass(*end, key_bytes_max));
  } while (compaction.dirty_begin() < *end);
  return protocol::ok();
}

}  // namespace braid::storage
