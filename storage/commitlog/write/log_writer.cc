#include "storage/commitlog/write/log_writer.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "protocol/base/check.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/errors.h"

namespace braid::storage {

using protocol::check;
using protocol::Instant;

Result<std::unique_ptr<LogWriter>> LogWriter::create(FileSystem& files, Tail& tail, LogProgress& progress,
                                                     Options options, const PageCacheBypass::Options& bypass) {
  TRY(AlignedBuffer block, AlignedBuffer::allocate(kBlockBytes));
  return std::unique_ptr<LogWriter>(new LogWriter(files, tail, progress, std::move(options), bypass, std::move(block)));
}

LogWriter::LogWriter(FileSystem& files, Tail& tail, LogProgress& progress, Options options,
                     const PageCacheBypass::Options& bypass, AlignedBuffer last_block)
    : files_(files),
      tail_(tail),
      progress_(progress),
      options_(std::move(options)),
      last_block_(std::move(last_block)),
      written_(progress.written()),
      group_commit_(options_.bounds, written_),
      bypass_(bypass) {}

Result<Step> LogWriter::step(Instant now) {
  if (progress_.failed()) return make_error_code(StorageErrc::failed);
  if (std::optional<TimedCommit> timed = std::exchange(last_commit_, std::nullopt)) {
    timed->duration = now - last_step_at_;
    progress_.offer_commit(*timed);
  }
  if (group_commit_.gathers(now, {progress_.durable_batches(), progress_.published()})) return Step::kGathering;
  last_step_at_ = now;
  Result<Step> worked = commit(now);
  if (worked.has_error()) progress_.fail();
  return worked;
}

Result<Step> LogWriter::commit(Instant now) {
  const LogPosition published = progress_.published();
  check(published >= written_, "the published end only grows");
  const LogPosition before = written_;
  const bool was_waiting = progress_.waits_for_space();
  // Otherwise the fsync of the unsynced entries covers the change.
  if (progress_.take_metadata_change() && published == progress_.synced()) TRY_DO(sync_metadata());
  if (published > written_) TRY_DO(write_or_wait(published));
  const GroupCommit::Sync due = group_commit_.sync_for(now, log_state());
  if (due.required) {
    const std::lock_guard lock(sync_mutex_);
    if (written_ > before && progress_.sync_awaited() > before)
      last_commit_ = TimedCommit{.begin = progress_.synced(), .end = written_};
    // The background fsync that held the mutex may have covered enough.
    if (progress_.synced() < *due.required) TRY_DO(sync_locked());
    group_commit_.synced(batches_at_sync_);
    return Step::kWorked;
  }
  if (due.in_background) delegated_.store(written_.value);
  return written_ > before || progress_.waits_for_space() != was_waiting ? Step::kWorked : Step::kIdle;
}

/// Copy-on-write file systems need new space even to overwrite prepared blocks.
Result<void> LogWriter::write_or_wait(LogPosition published) {
  Result<void> wrote = write_group(published);
  if (is_disk_full(wrote) && options_.free_space) {
    TRY_DO(options_.free_space());
    wrote = write_group(published);
  }
  if (is_disk_full(wrote) && file_ != nullptr && !progress_.waits_for_space()) {
    wrote = release_prepared_blocks();
    if (wrote.has_value()) wrote = write_group(published);
  }
  progress_.set_waits_for_space(is_disk_full(wrote));
  return is_disk_full(wrote) ? protocol::ok() : wrote;
}

/// Blocks that cannot be overwritten only occupy the space that the pending entries need.
Result<void> LogWriter::release_prepared_blocks() {
  const std::int64_t used_bytes = std::max(written_.value - file_begin_.value, kSuperblockBytes);
  return file_->truncate(static_cast<std::uint64_t>(round_up(used_bytes, kBlockBytes)));
}

Result<void> LogWriter::write_group(LogPosition published) {
  tail_.finish_copies();
  const LogPosition begin = options_.geometry.entry_after(written_);
  TRY_DO(open_file(options_.geometry.file_of(begin)));
  stamp(begin);
  tail_.gather(begin, published, gathered_);
  check(gathered_.end > begin && !gathered_.pieces.empty(), "what is published is in the tail");

  ByteView& last = gathered_.pieces.back();
  const std::size_t partial = last.size() % kBlockBytes;
  if (partial != 0) {
    const MutableBytes block = last_block_.bytes();
    std::memcpy(block.data(), last.last(partial).data(), partial);
    std::ranges::fill(block.subspan(partial), std::byte{0});
    last = last.first(last.size() - partial);
    if (last.empty()) gathered_.pieces.pop_back();
    gathered_.pieces.push_back(block);
  }
  TRY_DO(write_gathered(begin));

  const bool file_ends = options_.geometry.file_of(published) != file_begin_;
  written_ = file_ends ? options_.geometry.next_file(begin) : gathered_.end;
  progress_.wrote(written_);
  return protocol::ok();
}

Result<void> LogWriter::write_gathered(LogPosition begin) {
  const auto at = static_cast<std::uint64_t>(round_down(options_.geometry.place_in_file(begin), kBlockBytes));
  std::unique_lock lock(progress_.page_cache_mutex(), std::defer_lock);
  const bool is_buffered = prefers_page_cache(begin) && lock.try_lock();
  if (is_buffered) buffered_end_ = gathered_.end;
  File& file = is_buffered ? *buffered_file_ : *file_;
  const std::int64_t bytes = gathered_.end.value - begin.value;
  if (!bypass_.judges(bytes, is_buffered)) return file.write(at, gathered_.pieces);
  const ThreadTimes before = bypass_.read_times();
  TRY_DO(file.write(at, gathered_.pieces));
  bypass_.wrote(bytes, before, bypass_.read_times());
  return protocol::ok();
}

bool LogWriter::prefers_page_cache(LogPosition begin) const {
  if (bypass_.is_active()) return false;
  // A direct write would first wait for the write-back of the dirty block that it continues.
  if (buffered_end_ > progress_.synced()) return true;
  const bool is_only_a_mark = gathered_.end.value - begin.value <= kEntryHeaderBytes;
  return progress_.sync_awaited() <= begin && !is_only_a_mark;
}

Result<void> LogWriter::open_file(LogPosition file) {
  if (file == file_begin_) return protocol::ok();
  check(file_ == nullptr || written_ == progress_.synced(), "a file is synced before the next one is written");
  if (file_ == nullptr && options_.before_first_write) TRY_DO(options_.before_first_write());
  const std::lock_guard lock(sync_mutex_);
  TRY(buffered_file_, files_.open(log_file_path(file), {.mode = OpenMode::kWrite}));
  TRY(file_, files_.open(log_file_path(file), {.mode = OpenMode::kWrite, .direct = true}));
  file_begin_ = file;
  return protocol::ok();
}

void LogWriter::stamp(LogPosition entry) {
  EntryHeaderBytes bytes;
  check(tail_.copy(entry, bytes), "what is not written is in the tail");
  ReadHeader read = read_header(bytes, options_.seed, entry);
  check(read.fault == HeaderFault::kNone, "a group begins with an entry");
  read.header.synced = progress_.synced();
  tail_.overwrite(entry, encode(read.header, options_.seed));
}

GroupCommit::Log LogWriter::log_state() const {
  // A file is synced before the next one is written.
  const bool file_ended = options_.geometry.place_in_file(written_) == 0;
  return {.written = written_,
          .synced = progress_.synced(),
          .awaited = file_ended ? written_ : progress_.sync_awaited(),
          .requested = progress_.sync_wanted()};
}

void LogWriter::set_concurrent(bool enabled) {
  group_commit_.set_concurrent(enabled);
  delegated_.store(0);
}

Result<void> LogWriter::sync() {
  const std::lock_guard lock(sync_mutex_);
  return sync_locked();
}

void LogWriter::close_files() {
  progress_.fail();
  const std::lock_guard lock(sync_mutex_);
  file_.reset();
  buffered_file_.reset();
}

Result<void> LogWriter::sync_metadata() {
  const std::lock_guard lock(sync_mutex_);
  return file_ == nullptr ? protocol::ok() : file_->sync();
}

Result<void> LogWriter::sync_locked() {
  if (progress_.failed()) return make_error_code(StorageErrc::failed);
  const LogPosition written = progress_.written();  // what is written during the fsync is not covered by it
  if (written == progress_.synced()) return protocol::ok();
  const Result<void> synced = file_->sync();
  if (synced.has_value()) {
    batches_at_sync_ = progress_.durable_batches();
    progress_.synced(written);
  } else {
    progress_.fail();
  }
  return synced;
}

}  // namespace braid::storage
