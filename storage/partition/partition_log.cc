#include "storage/partition/partition_log.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cstdlib>
#include <functional>
#include <utility>

#include "storage/partition/limits.h"
#include "storage/partition/partition_directory.h"
#include "storage/segment/limits.h"

namespace braid::storage {
namespace {

/// segment.ms minus a jitter that differs between segments but not between restarts.
std::int64_t roll_after_ms(const SegmentPolicy& policy, const Segment& segment) {
  const std::int64_t jitter_max = std::min(policy.jitter_ms, policy.roll_ms);
  if (jitter_max <= 0) return policy.roll_ms;
  return policy.roll_ms -
         static_cast<std::int64_t>(std::hash<std::string>{}(segment.log_path()) % static_cast<std::size_t>(jitter_max));
}

bool has_full_index(const SegmentInfo& info, const SegmentPolicy& policy) {
  const auto capacity = [&](SparseIndex::Kind kind) {
    return policy.index_bytes / static_cast<std::int64_t>(SparseIndex::entry_bytes(kind));
  };
  // Sealing adds one more time entry.
  return info.offset_entries >= capacity(SparseIndex::Kind::kOffset) ||
         info.time_entries + 1 >= capacity(SparseIndex::Kind::kTime);
}

}  // namespace

PartitionLog::PartitionLog(FileCache& cache, CatalogEntry entry, SegmentList list)
    : cache_(cache), state_(std::move(entry)), segments_(std::make_shared<SegmentList>(std::move(list))) {
  state_.segments = std::vector<SegmentInfo>();
  for (const auto& segment : *segments_) size_bytes += segment->info().bytes;
}

std::shared_ptr<const SegmentList> PartitionLog::segments() const {
  const std::lock_guard lock(mutex_);
  return segments_;
}

Offset PartitionLog::end() const {
  const std::lock_guard lock(mutex_);
  if (truncated_) return truncated_->end;
  return segments_->empty() ? state_.spec.start : segments_->back()->info().end;
}

CatalogEntry PartitionLog::snapshot() const {
  const std::lock_guard lock(mutex_);
  CatalogEntry entry = state_;
  for (const auto& segment : *segments_) entry.segments.push_back(segment->info());
  if (truncated_) entry.segments.back() = *truncated_;
  entry.epochs.truncate(Offset{entry.end().value + 1});  // an append in progress has already noted its epochs
  return entry;
}

Result<void> PartitionLog::create_files() {
  if (!segments_->empty()) return protocol::ok();
  FileSystem& files = cache_.file_system();
  const auto made = files.make_directory(directory());
  if (made.has_error() && made.error() != boost::system::errc::file_exists) return made.error();
  TRY_DO(update_text_file(files, directory() + kPartitionMetadataName, partition_metadata_text(state_.spec.topic)));
  TRY_DO(write_epochs());
  return roll();
}

Result<void> PartitionLog::sync_directory() {
  if (segments_->empty()) return protocol::ok();
  FileSystem& files = cache_.file_system();
  TRY(const std::unique_ptr<File> file, files.open(directory() + kPartitionMetadataName, {.mode = OpenMode::kWrite}));
  TRY_DO(file->sync());
  return files.sync_directory("");
}

Result<void> PartitionLog::write_epochs() {
  const auto written = update_text_file(cache_.file_system(), directory() + kEpochCheckpointName,
                                        epoch_checkpoint_text(state_.epochs.starts()));
  const bool has_no_directory = written.has_error() && is_missing(written.error()) && segments_->empty();
  return has_no_directory || is_disk_full(written) ? protocol::ok() : written;
}

Result<void> PartitionLog::roll() {
  TRY(std::shared_ptr<Segment> segment, Segment::create(cache_, segment_stem(directory(), end()), end()));
  auto list = std::make_shared<SegmentList>(*segments_);
  if (!list->empty()) list->back()->seal();
  list->push_back(std::move(segment));
  must_roll_ = false;
  active_since_.reset();
  const std::lock_guard lock(mutex_);
  segments_ = std::move(list);
  return protocol::ok();
}

/// How many of the batches the active segment takes under Kafka's rules for rolling.
std::size_t PartitionLog::count_fitting(std::span<const ByteView> batches, const SegmentPolicy& policy,
                                        protocol::WallTime now) const {
  SegmentInfo info = segments_->back()->info();
  if (info.bytes > 0 && (must_roll_ || has_full_index(info, policy))) return 0;
  // Erasure cannot remove the active segment, and timestamps that do not advance would never end it. After a restart,
  // only a segment with deleted records is aged by its first timestamp.
  const bool is_cut = info.bytes > 0 && info.base < state_.spec.start;
  const protocol::WallTime since = active_since_.value_or(is_cut ? protocol::WallTime{info.first_timestamp} : now);
  const std::int64_t active_ms = std::abs(now.milliseconds - std::max<std::int64_t>(since.milliseconds, 0));
  const std::int64_t age_max_ms = roll_after_ms(policy, *segments_->back());
  for (std::size_t count = 0; count < batches.size(); ++count) {
    const BatchSummary batch = *summarize_batch(batches[count]);
    if (info.bytes == 0) info.first_timestamp = batch.timestamp_max;
    const std::int64_t span_ms =
        info.first_timestamp >= 0 ? std::max(batch.timestamp_max, info.first_timestamp) - info.first_timestamp : 0;
    const bool fits = info.bytes + batch.bytes <= policy.bytes && std::max(span_ms, active_ms) <= age_max_ms &&
                      batch.last().value - info.base.value <= kSegmentSpanMax;
    if (info.bytes > 0 && !fits) return count;
    info.bytes += batch.bytes;
  }
  return batches.size();
}

Result<PartitionLog::Written> PartitionLog::append(std::span<const ByteView> batches, const SegmentPolicy& policy,
                                                   protocol::WallTime now) {
  bool rolled = segments_->empty();
  if (rolled) {
    TRY_DO(create_files());
    TRY_DO(sync_directory());
  }
  std::size_t count = count_fitting(batches, policy, now);
  if (count == 0) {
    TRY_DO(roll());
    rolled = true;
    count = count_fitting(batches, policy, now);
  }
  if (!active_since_) active_since_ = now;
  if (summarize_batch(batches[count - 1])->epoch > state_.epochs.last()) {
    for (const ByteView bytes : batches.first(count)) {
      const BatchSummary batch = *summarize_batch(bytes);
      start_epoch(batch.epoch, batch.base);
    }
    TRY_DO(write_epochs());
  }
  TRY_DO(segments_->back()->append(batches.first(count), policy.index_interval_bytes));
  return Written{segments_->back(), count, rolled};
}

void PartitionLog::keep(KeptState kept) {
  const std::lock_guard lock(mutex_);
  state_.kept = std::move(kept);
}

void PartitionLog::start_epoch(LeaderEpoch epoch, Offset start) {
  const std::lock_guard lock(mutex_);
  if (epoch > state_.epochs.last()) state_.epochs.begin(epoch, start);
}

/// The mutex is held.
void PartitionLog::drop_outside(std::size_t keep_begin, std::size_t keep_end) {
  auto list = std::make_shared<SegmentList>();
  for (std::size_t i = 0; i < segments_->size(); ++i) {
    const bool stays = i >= keep_begin && i < keep_end;
    (stays ? *list : dropped_).push_back((*segments_)[i]);
    if (!stays) size_bytes -= dropped_.back()->info().bytes;
  }
  segments_ = std::move(list);
}

void PartitionLog::trim(Offset start) {
  const auto obsolete = std::ranges::count_if(*segments_, [&](const auto& segment) {
    const SegmentInfo info = segment->info();
    return info.base < start && info.end <= start;
  });
  const std::lock_guard lock(mutex_);
  state_.spec.start = start;
  state_.epochs.trim(start);
  drop_outside(static_cast<std::size_t>(obsolete), segments_->size());
  if (segments_->empty()) return;
  const SegmentInfo active = segments_->back()->info();
  must_roll_ = active.base < start && active.bytes >= kTrimRollBytes;
}

Result<void> PartitionLog::begin_truncation(Offset new_end) {
  // The log start may lie inside a batch, so a partition that becomes empty continues in a new segment.
  const auto stays = [&](const auto& segment) { return new_end > state_.spec.start && segment->info().base < new_end; };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(*segments_, stays));
  std::optional<SegmentInfo> last = truncated_;
  if (count > 0 && !last) {
    Segment& segment = *(*segments_)[count - 1];
    TRY(last, segment.prefix(new_end));
    size_bytes -= segment.info().bytes - last->bytes;
  }
  const std::lock_guard lock(mutex_);
  drop_outside(0, count);
  truncated_ = last;
  state_.epochs.truncate(new_end);
  if (state_.kept.as_of > new_end) state_.kept = {.as_of = state_.spec.start};
  return protocol::ok();
}

Result<void> PartitionLog::finish_truncation() {
  for (const auto& segment : dropped_) TRY_DO(segment->remove());
  if (!dropped_.empty()) TRY_DO(cache_.file_system().sync_directory(directory()));
  dropped_.clear();
  if (!truncated_) return protocol::ok();
  TRY_DO(segments_->back()->truncate(*truncated_));
  TRY_DO(segments_->back()->sync());
  const std::lock_guard lock(mutex_);
  truncated_.reset();
  return protocol::ok();
}

void PartitionLog::reset(Offset start) {
  const std::lock_guard lock(mutex_);
  state_.spec.start = start;
  state_.epochs = {};
  state_.kept = {.as_of = start};
}

void PartitionLog::mark_removed() {
  const std::lock_guard lock(mutex_);
  state_.removed = true;
  state_.kept = {};
  drop_outside(0, 0);
}

SegmentList PartitionLog::take_dropped() { return std::exchange(dropped_, {}); }

}  // namespace braid::storage
