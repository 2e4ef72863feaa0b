#include "storage/partition/partition_writer.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "storage/errors.h"
#include "storage/partition/partition_directory.h"

namespace braid::storage {

Result<void> PartitionWriter::start() {
  const std::lock_guard lock(write_mutex_);
  groups_.emplace_back();
  return write_queued();
}

Progress PartitionWriter::progress() const {
  const LogPosition synced{synced_.load()};  // first, so that it is not above the written position
  return {.written = LogPosition{written_.load()},
          .synced = synced,
          .failed = failed_,
          .waits_for_space = waits_for_space_};
}

bool PartitionWriter::wants_write_out() const { return !waits_for_space_ && (sync_wanted_ || !parts_.queue.empty()); }

std::optional<protocol::Instant> PartitionWriter::next_write_out() const {
  const std::lock_guard lock(write_mutex_);
  return waits_for_space_ ? retry_at_ : group_commit_.next_step(LogPosition{synced_.load()});
}

void PartitionWriter::set_concurrent(bool enabled) {
  const std::lock_guard lock(write_mutex_);
  group_commit_.set_concurrent(enabled);
}

Result<void> PartitionWriter::fail_on_error(const Result<void>& result) {
  if (result.has_error()) failed_ = true;
  return result;
}

Result<Step> PartitionWriter::write_out(protocol::Instant now) {
  const std::lock_guard lock(write_mutex_);
  if (group_commit_.gathers(now, {parts_.queue.durable_batches(), parts_.queue.end()})) return Step::kGathering;
  const std::int64_t synced_before = synced_;
  TRY_DO(fail_on_error(write_queued()));
  if (synced_ != synced_before) group_commit_.synced(batches_at_sync_);
  retry_at_ = now + std::chrono::milliseconds(kDiskFullRetryMs);
  TRY_DO(sync_if_due(now));
  return std::exchange(has_news_, false) || synced_ != synced_before ? Step::kWorked : Step::kIdle;
}

Result<void> PartitionWriter::drain() {
  const std::lock_guard lock(write_mutex_);
  TRY_DO(fail_on_error(write_queued()));
  return waits_for_space_ ? make_error_code(StorageErrc::disk_full) : protocol::ok();
}

Result<void> PartitionWriter::write_queued() {
  if (failed_) return make_error_code(StorageErrc::failed);
  // Before the queue is taken, so that the sync covers everything appended before the request.
  bool must_sync = sync_wanted_.exchange(false) || waits_for_space_;
  groups_.splice(groups_.end(), parts_.queue.take());
  const auto needs_sync = [](const WriteGroup& group) { return group.has_sync_writes || !group.changes.empty(); };
  if (must_sync || std::ranges::any_of(groups_, needs_sync)) {
    // The periodic flush is brought forward, or one offset commit would cost many commits of the journal.
    std::unique_lock lock(unsynced_mutex_);
    const std::size_t backlog = unsynced_.size();
    lock.unlock();
    if (backlog > parts_.options.separate_syncs_max) TRY_DO(sync(SyncReason::kPeriodic));
  }
  for (; !groups_.empty(); groups_.pop_front()) {
    const Result<void> written = write_with_reserves(groups_.front());
    if (is_disk_full(written)) break;
    TRY_DO(written);
    must_sync = must_sync || needs_sync(groups_.front());
    has_news_ = true;
  }
  const bool waits = !groups_.empty();
  if (waits_for_space_.exchange(waits) != waits) has_news_ = true;
  return must_sync || waits ? sync(SyncReason::kAcknowledgement) : protocol::ok();
}

/// On a full disk it takes the space of the reserve, and then that of the text files, which a start can rebuild.
Result<void> PartitionWriter::write_with_reserves(WriteGroup& group) {
  Result<void> written = write_group(group);
  if (is_disk_full(written)) written = parts_.reserve.release_until([&] { return write_group(group); });
  if (!is_disk_full(written) || waits_for_space_) return written;  // an earlier attempt has deleted them
  std::set<std::string> directories = parts_.catalog.directories();
  for (const PartitionChange& change : group.changes)  // the next attempt syncs the files of new partitions
    if (change.kind == PartitionChange::Kind::kCreate) directories.erase(change.log->directory());
  for (const std::string& directory : directories) TRY_DO(remove_text_files(parts_.files, directory));
  return write_group(group);
}

Result<void> PartitionWriter::write_group(WriteGroup& group) {
  if (const RunState state = group.has_async_writes ? RunState::kAsyncWrites : RunState::kSyncWrites;
      state > run_state_) {
    TRY_DO(parts_.catalog.set_run_state(state));
    run_state_ = state;
  }
  const std::int64_t bytes = group.end.value - written_;
  const std::size_t threads =
      static_cast<std::size_t>(bytes) / kBytesPerWriteThread + group.writes.size() / kPartitionsPerWriteThread;
  TRY_DO(
      parts_.pool.run(group.writes.size(), [&](std::size_t i) { return write_partition(group.writes[i]); }, threads));
  if (!group.changes.empty()) {
    // A change may depend on earlier records of any partition, as a removal does on its metadata record.
    TRY_DO(sync(SyncReason::kAcknowledgement));
    const bool has_space =
        !parts_.reserve.is_released() && parts_.budget.has_space(std::ssize(group.changes) * kEmptyPartitionBytes);
    TRY_DO(parts_.catalog.apply(group.changes, has_space));
    TRY_DO(parts_.budget.measure());
  }
  if (failed_) return make_error_code(StorageErrc::failed);
  written_ = group.end.value;
  return parts_.budget.written(bytes, group.writes.size());
}

Result<void> PartitionWriter::write_partition(PartitionWrite& write) {
  if (write.written == write.batches.size() && !write.kept) return protocol::ok();  // done before the disk filled up
  while (write.written < write.batches.size()) {
    const auto rest = std::span(write.batches.data(), write.batches.size()).subspan(write.written);
    TRY(const PartitionLog::Written part, write.log->append(rest, write.policy, write.now));
    write.written += part.batches;
    if (part.rolled) rolled_ = true;
    const std::lock_guard lock(unsynced_mutex_);
    unsynced_.insert(part.segment);
  }
  if (write.kept) write.log->keep(*std::exchange(write.kept, std::nullopt));
  parts_.catalog.mark_changed(write.log);
  return protocol::ok();
}

/// write_queued() has already run the fsyncs that were awaited or requested.
Result<void> PartitionWriter::sync_if_due(protocol::Instant now) {
  const GroupCommit::Sync due =
      group_commit_.sync_for(now, {LogPosition{written_.load()}, LogPosition{synced_.load()}});
  if (due.in_background) background_sync_wanted_ = true;
  return due.required ? sync(SyncReason::kPeriodic, due.required->value) : protocol::ok();
}

Result<void> PartitionWriter::background_sync() {
  background_sync_wanted_ = false;
  return sync(SyncReason::kPeriodic);
}

/// Syncs everything written so far, unless a round that was already running reaches `position_min`.
Result<void> PartitionWriter::sync(SyncReason reason, std::int64_t position_min) {
  const std::lock_guard sync_lock(sync_mutex_);
  if (synced_ >= position_min) return protocol::ok();
  const std::int64_t position = written_;
  std::unique_lock lock(unsynced_mutex_);
  const auto taken = std::exchange(unsynced_, {});
  lock.unlock();
  SegmentList segments(taken.begin(), taken.end());
  std::ranges::sort(segments, {}, &Segment::log_path);  // the same operations cause the same system calls
  const auto write_back = [&](std::size_t i) { return segments[i]->write_back_log(); };
  if (reason == SyncReason::kPeriodic && segments.size() > parts_.options.separate_syncs_max)
    TRY_DO(fail_on_error(parts_.pool.run(segments.size(), write_back)));
  TRY_DO(fail_on_error(parts_.pool.run(segments.size(), [&](std::size_t i) { return segments[i]->sync_log(); })));
  if (failed_) return make_error_code(StorageErrc::failed);
  batches_at_sync_ = parts_.queue.durable_batches();
  synced_ = position;
  return protocol::ok();
}

}  // namespace braid::storage
