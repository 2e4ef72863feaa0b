// Writing and syncing a Segment.
#include "storage/segment/segment.h"

#include <algorithm>

#include "protocol/base/check.h"
#include "storage/env/file_syncs.h"
#include "storage/errors.h"
#include "storage/segment/limits.h"
#include "storage/segment/shrink_log.h"

namespace braid::storage {

Segment::Segment(FileCache& cache, const std::string& stem, const SegmentInfo& known)
    : files_(cache.file_system()),
      base_(known.base),
      log_(cache, stem + kLogSuffix),
      offsets_(files_, stem + kOffsetIndexSuffix, SparseIndex::Kind::kOffset, known.offset_entries),
      times_(files_, stem + kTimeIndexSuffix, SparseIndex::Kind::kTime, known.time_entries),
      info_(known),
      last_read_{known.base, 0},
      inherited_bytes_(known.bytes) {}

Result<std::shared_ptr<Segment>> Segment::create(FileCache& cache, const std::string& stem, Offset base) {
  auto segment = std::make_shared<Segment>(cache, stem, SegmentInfo{.base = base, .end = base});
  TRY_DO(segment->offsets_.truncate(0));
  TRY_DO(segment->times_.truncate(0));
  FileSystem& files = cache.file_system();
  TRY(const std::unique_ptr<File> file, files.open(segment->log_path(), {.mode = OpenMode::kCreate}));
  TRY(const std::uint64_t old_bytes, file->size());
  if (old_bytes > 0) {  // a response or a socket may still refer to them
    TRY_DO(files.remove_file(segment->log_path()));
    TRY_DO(files.open(segment->log_path(), {.mode = OpenMode::kCreateNew}));
  }
  segment->names_synced_ = false;
  ++segment->version_;
  return segment;
}

SegmentInfo Segment::info() const {
  const std::lock_guard lock(mutex_);
  return info_;
}

void Segment::publish(const SegmentInfo& changed) {
  const std::lock_guard lock(mutex_);
  if (changed.bytes < info_.bytes) {
    last_read_ = {base_, 0};
    ++truncations_;
  }
  info_ = changed;
  ++version_;
}

Result<std::shared_ptr<File>> Segment::open_log() {
  auto file = log_.open();
  if (!files_.is_retired()) return file;
  log_.close();  // the name may belong to another segment by now
  return make_error_code(StorageErrc::stale_read);
}

void Segment::extend(SegmentInfo& state, const BatchSummary& batch) {
  if (state.bytes == 0) state.first_timestamp = batch.timestamp_max;
  if (batch.timestamp_max > state.timestamp_max) {
    state.timestamp_max = batch.timestamp_max;
    state.timestamp_max_offset = batch.last();
  }
  state.has_gaps = state.has_gaps || batch.base != state.end;
  state.end = batch.end;
  state.bytes += batch.bytes;
}

void Segment::index_batch(SegmentInfo& state, const BatchSummary& batch, std::int64_t interval_bytes) {
  const std::int64_t position = state.bytes;
  extend(state, batch);
  if (position - state.indexed_position <= interval_bytes) return;
  offsets_.append({batch.last().value - base_.value, position});
  ++state.offset_entries;
  state.indexed_position = position;
  index_timestamp(state);
}

void Segment::index_timestamp(SegmentInfo& state) {
  if (state.timestamp_max <= state.indexed_timestamp) return;
  times_.append({state.timestamp_max, state.timestamp_max_offset.value - base_.value});
  ++state.time_entries;
  state.indexed_timestamp = state.timestamp_max;
}

Result<void> Segment::append(std::span<const ByteView> batches, std::int64_t index_interval_bytes) {
  TRY_DO(offsets_.flush(kIndexBufferBytes));
  TRY_DO(times_.flush(kIndexBufferBytes));
  TRY(const std::shared_ptr<File> file, open_log());
  SegmentInfo state = info();
  if (const auto written = file->write(static_cast<std::uint64_t>(state.bytes), batches); written.has_error()) {
    TRY_DO(file->truncate(static_cast<std::uint64_t>(state.bytes)));
    return written.error();
  }
  for (const ByteView bytes : batches) {
    const std::optional<BatchSummary> batch = summarize_batch(bytes);
    protocol::check(batch && batch->base >= state.end, "batches are appended in offset order");
    index_batch(state, *batch, index_interval_bytes);
  }
  protocol::check(state.bytes <= kSegmentSpanMax && state.end.value - 1 - base_.value <= kSegmentSpanMax,
                  "a segment is rolled before its index entries overflow");
  publish(state);
  return protocol::ok();
}

void Segment::seal() {
  SegmentInfo state = info();
  index_timestamp(state);
  publish(state);
}

Result<void> Segment::truncate(const SegmentInfo& kept) {
  publish(kept);  // ends a running punch
  const std::lock_guard punch_lock(punch_mutex_);
  TRY_DO(offsets_.truncate(kept.offset_entries));
  TRY_DO(times_.truncate(kept.time_entries));
  DroppedBytes dropped = kept.bytes < inherited_bytes_ ? DroppedBytes::kMaybeSent : DroppedBytes::kNeverSent;
  if (const std::lock_guard lock(mutex_); kept.bytes < mapped_end_) dropped = DroppedBytes::kSent;
  const Result<void> shrunk = shrink_log(files_, log_path(), static_cast<std::uint64_t>(kept.bytes), dropped);
  log_.close();
  TRY_DO(shrunk);
  const std::lock_guard lock(mutex_);
  inherited_bytes_ = std::min(inherited_bytes_, kept.bytes);
  mapped_end_ = std::min(mapped_end_, kept.bytes);
  ++version_;
  return protocol::ok();
}

void Segment::retire() {
  files_.retire();
  log_.close();
}

Result<void> Segment::remove() {
  retire();
  for (const std::string* path : {&log_.path(), &offsets_.path(), &times_.path()}) {
    const auto unlinked = files_.remove_file(*path);
    if (unlinked.has_error() && !is_missing(unlinked.error())) return unlinked.error();
  }
  return protocol::ok();
}

Result<void> Segment::sync_log() {
  const std::lock_guard lock(sync_mutex_);
  if (sync_failed_) return make_error_code(StorageErrc::failed);
  const std::uint64_t version = version_;
  if (version == synced_version_) return protocol::ok();
  TRY(const std::shared_ptr<File> file, open_log());
  sync_failed_ = true;
  TRY_DO(file->sync());
  if (!names_synced_) TRY_DO(files_.sync_directory(log_path().substr(0, log_path().rfind('/'))));
  sync_failed_ = false;
  names_synced_ = true;
  synced_version_ = version;
  return protocol::ok();
}

Result<void> Segment::sync() {
  TRY_DO(flush());
  TRY_DO(sync_log());
  TRY_DO(offsets_.sync());
  return times_.sync();
}

Result<void> Segment::flush() {
  TRY_DO(offsets_.flush());
  return times_.flush();
}

Result<void> Segment::write_back_log() {
  const std::lock_guard lock(sync_mutex_);
  if (sync_failed_) return make_error_code(StorageErrc::failed);
  if (version_ == synced_version_) return protocol::ok();
  TRY(const std::shared_ptr<File> file, open_log());
  const Result<void> written = write_back_file(*file);
  sync_failed_ = written.has_error();
  return written;
}

Result<void> Segment::write_back() {
  TRY_DO(flush());
  TRY_DO(write_back_log());
  TRY_DO(offsets_.write_back());
  return times_.write_back();
}

}  // namespace braid::storage
