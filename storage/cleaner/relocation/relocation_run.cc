#include "storage/cleaner/relocation/relocation_run.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"
#include "storage/cleaner/limits.h"
#include "storage/errors.h"
#include "storage/relocation/relocated_writer.h"

namespace braid::storage {

void PartitionMove::hold(const protocol::RecordBatch& batch) {
  const ByteView bytes = batch.bytes();
  if (batches.empty() || batches.back().capacity() - batches.back().size() < bytes.size()) {
    const auto piece_bytes = std::min(kHeldPieceBytes, static_cast<std::size_t>(planned_bytes));
    batches.emplace_back().reserve(std::max(piece_bytes, bytes.size()));
    held_bytes += static_cast<std::int64_t>(batches.back().capacity());
  }
  batches.back().insert(batches.back().end(), bytes.begin(), bytes.end());
  read_end = Offset{batch.next_offset()};
}

Result<Work> RelocationRun::copy(PartitionMove& move) {
  SurveyedPartition& partition = move.partition;
  const auto refresh = [&] {
    if (access_.exists(partition)) return access_.refresh(partition);
    move.is_readable = false;
    move.release();
  };
  TRY_DO(access_.host().on_lane(refresh));
  if (partition.entry.boundary >= move.read_end) move.release();

  const RelocationEntry& entry = partition.entry;
  const CleaningPolicy& policy = partition.configured;
  RelocatedWriter writer = access_.open_writer(partition, entry, access_.segment_budget().for_relocation(policy));
  CutTracker tracker(partition.spans, entry.boundary);
  bool was_swept = false;
  bool is_interrupted = false;
  const auto append = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    if (batch.base_offset() > tracker.cut().offset.value) return make_error_code(StorageErrc::corrupt);
    TRY_DO(commits_.prepare());
    if (writer.written_bytes() == 0) was_swept = access_.sweep_later(entry.key);
    TRY_DO(writer.append(batch.bytes()));
    tracker.pass(batch);
    access_.spend(2 * batch.bytes().size());
    is_interrupted = access_.step_is_over();
    return continue_if(!is_interrupted);
  };
  for (const Bytes& piece : move.batches) {
    for (ByteView rest = piece; !rest.empty() && !is_interrupted;) {
      const BatchSummary batch = *summarize_batch(rest);
      const ByteView bytes = rest.first(static_cast<std::size_t>(batch.bytes));
      // Retention, compaction or an earlier step may have moved the boundary since the read.
      if (batch.end > entry.boundary) TRY_DO(append(protocol::RecordBatch(bytes)));
      rest = rest.subspan(bytes.size());
    }
  }
  const auto append_if_old = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    const std::int64_t from_ms = partition.age_from_ms(Offset{batch.next_offset()}, batch.max_timestamp(), now_ms_);
    return partition.due_ms(from_ms, policy.relocate_after_ms) > now_ms_ ? ScanStep::kStop : append(batch);
  };
  if (policy.relocate_after_ms >= 0 && move.is_readable && move.read_end >= move.boundary && !is_interrupted)
    TRY_DO(access_.scan(partition, tracker.cut().offset, partition.stable_end, append_if_old));

  if (writer.written_bytes() == 0) return Work::kDone;
  TRY(std::vector<RelocatedSegment> segments, writer.finish());
  protocol::check(segments.back().info.end == tracker.cut().offset, "the segments end at the new boundary");
  const auto written = std::span(segments).subspan(std::max<std::size_t>(entry.segments.size(), 1) - 1);
  const Copy copy{partition, segments, tracker.cut(), writer.written_bytes(), was_swept};
  commits_.add(entry.key, written, {watch_, [this, copy] { return record(copy); }});
  return done_if(!is_interrupted);
}

Result<LogPosition> RelocationRun::record(const Copy& copy) {
  if (!access_.exists(copy.partition)) return make_error_code(StorageErrc::stale_read);
  RelocationEntry changed = copy.partition.entry;
  protocol::check(changed.boundary < copy.boundary.offset, "a copy raises the boundary, so no record moves twice");
  changed.segments = copy.segments;
  changed.boundary = copy.boundary.offset;
  TRY(const LogPosition position,
      access_.store().commit(copy.partition.id, std::move(changed), copy.boundary.dead_bytes));
  const RelocationEntry& committed = *access_.store().table().find(copy.partition.id)->entry;
  if (copy.was_swept && committed.segments.size() == copy.segments.size()) access_.skip_sweep(committed.key);
  access_.counters().relocated_bytes += copy.bytes;
  return position;
}

}  // namespace braid::storage
