// Freeing the blocks of a Segment's deleted batches.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/writer.h"
#include "storage/batches/gap_batch.h"
#include "storage/segment/batch_scanner.h"
#include "storage/segment/limits.h"
#include "storage/segment/segment.h"

namespace braid::storage {
namespace {

/// `run` summarizes adjacent batches as if they were one.
Result<void> replace_batches(HolePuncher& puncher, const LocatedBatch& run) {
  namespace layout = protocol::batch_layout;
  const FileRange payload{static_cast<std::uint64_t>(run.position) + protocol::kBatchHeaderBytes,
                          static_cast<std::uint64_t>(run.batch.bytes) - protocol::kBatchHeaderBytes};
  if (!puncher.has_hole(payload)) return protocol::ok();
  GapBatch header =
      make_gap_batch(static_cast<std::int32_t>(run.batch.end.value - run.batch.base.value), run.batch.timestamp_max);
  protocol::stamp(header, run.batch.base.value, run.batch.epoch.value);
  const auto field = [&](std::size_t at) { return protocol::Writer(MutableBytes(header).subspan(at)); };
  field(layout::kBatchLength)
      .i32(static_cast<std::int32_t>(run.batch.bytes - std::int64_t{protocol::kBatchPrefixBytes}));
  TRY(const std::uint32_t crc,
      puncher.checksum(payload, protocol::crc32c(ByteView(header).subspan(layout::kAttributes))));
  field(layout::kCrc).u32(crc);
  return puncher.replace(header, payload);
}

}  // namespace

Result<PunchOutcome> Segment::punch_below(Offset start, LentBytes lent) {
  const std::lock_guard lock(punch_mutex_);
  const auto truncations = [this] {
    const std::lock_guard state_lock(mutex_);
    return truncations_;
  };
  const std::uint64_t truncations_before = truncations();
  // A search for a live offset begins at this index entry at the earliest, so its batch keeps a header of its own,
  // and the later ones stay.
  TRY(const SparseIndex::Prefix below, offsets_.below(&SparseIndex::Entry::key, start.value - base_.value));
  if (!below.last) return PunchOutcome::kDone;
  TRY(const std::unique_ptr<File> file, files_.open(log_path(), {.mode = OpenMode::kWrite}));
  TRY(std::optional<HolePuncher> puncher, HolePuncher::begin(files_, log_path(), *file, lent));
  if (!puncher) return PunchOutcome::kPostponed;
  BatchScanner scanner(*file, info().bytes, kSegmentSeekWindowBytes);
  std::optional<LocatedBatch> run;
  for (std::int64_t at = 0;;) {
    // The log's writer is waiting. Placeholders without their holes are valid, as after a crash.
    if (truncations() != truncations_before) return PunchOutcome::kPostponed;
    TRY(const std::optional<BatchSummary> batch, scanner.header_at(at));
    const bool is_deleted = batch && batch->end <= start && at <= below.last->value;
    if (run && is_deleted && at < below.last->value && batch->epoch == run->batch.epoch &&
        batch->base >= run->batch.end && run->batch.bytes + batch->bytes <= kPlaceholderBytesMax) {
      run->batch.end = batch->end;
      run->batch.bytes += batch->bytes;
      run->batch.timestamp_max = std::max(run->batch.timestamp_max, batch->timestamp_max);
    } else {
      if (run) TRY_DO(replace_batches(*puncher, *run));
      if (!is_deleted) break;
      run.reset();
      if (HolePuncher::is_atomic({static_cast<std::uint64_t>(at), protocol::kBatchHeaderBytes}))
        run = LocatedBatch{at, *batch};
    }
    at += batch->bytes;
  }
  TRY_DO(puncher->finish());
  return puncher->outcome();
}

}  // namespace braid::storage
