#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/commitlog/write/page_cache_bypass.h"
#include "storage/commitlog/write/tail.h"
#include "storage/env/aligned_buffer.h"
#include "storage/env/file_system.h"
#include "storage/flush_policy.h"
#include "storage/threads/background_work.h"
#include "storage/threads/group_commit.h"

namespace braid::storage {

/// Performs the group commit of the shared log: one write of all pending entries from the tail into preallocated
/// blocks, and then one fsync if it is due. GroupCommit decides when. A group that is about to be fsynced uses direct
/// I/O. Others go to the page cache, so their acknowledgements do not wait for the device, unless the PageCacheBypass
/// finds that slower.
///
/// Used by the writer thread, except where noted. A write that finds the disk full is repeated from the tail until it
/// succeeds; any other error, and any failed fsync, is final.
class LogWriter {
 public:
  struct Options {
    LogGeometry geometry;
    std::uint32_t seed = 0;
    AsyncBounds bounds;
    std::function<Result<void>()> before_first_write = {};  // repeated like a write while the disk is full
    std::function<Result<void>()> free_space = {};          // called when a write finds the disk full
  };
  /// All outlive it; progress says where the log ends.
  static Result<std::unique_ptr<LogWriter>> create(FileSystem& files, Tail& tail, LogProgress& progress,
                                                   Options options, const PageCacheBypass::Options& bypass = {});

  /// One group, one sync at most. kIdle: there was nothing to do. After kWorked the caller steps again at once, so
  /// the time between the two calls is reported as the duration of a commit.
  Result<Step> step(protocol::Instant now);
  /// When the next step is due even if nothing is appended.
  std::optional<protocol::Instant> next_step() const { return group_commit_.next_step(progress_.synced()); }

  /// While enabled, step() may gather, and leaves the fsyncs that no producer waits for to another thread, which calls
  /// sync().
  void set_concurrent(bool enabled);
  /// Any thread.
  bool wants_background_sync() const { return delegated_.load() > progress_.synced().value; }
  /// Any thread. Makes everything written so far durable.
  Result<void> sync();
  /// Nothing may be written or synced afterwards.
  void close_files();

 private:
  LogWriter(FileSystem& files, Tail& tail, LogProgress& progress, Options options,
            const PageCacheBypass::Options& bypass, AlignedBuffer last_block);

  Result<Step> commit(protocol::Instant now);
  Result<void> write_or_wait(LogPosition published);
  Result<void> release_prepared_blocks();
  Result<void> write_group(LogPosition published);
  Result<void> write_gathered(LogPosition begin);
  bool prefers_page_cache(LogPosition begin) const;
  Result<void> open_file(LogPosition file);
  /// The first entry of a group says how far the log is synced, so that this is never older than one group.
  void stamp(LogPosition entry);
  GroupCommit::Log log_state() const;
  /// Called with sync_mutex_ held.
  Result<void> sync_locked();
  Result<void> sync_metadata();

  FileSystem& files_;
  Tail& tail_;
  LogProgress& progress_;
  const Options options_;

  AlignedBuffer last_block_;  // a copy: the lane goes on filling the block while it is written
  Tail::Gathered gathered_;
  // Held during an fsync and while file_ is replaced. Linux reports a write-back error to only one of two concurrent
  // fsyncs, and the other one would acknowledge lost data.
  std::mutex sync_mutex_;
  std::unique_ptr<File> file_;
  std::unique_ptr<File> buffered_file_;  // the same file; an fsync of file_ covers its writes
  LogPosition buffered_end_;             // of the last buffered write
  LogPosition file_begin_{-1};
  LogPosition written_;
  GroupCommit group_commit_;
  std::int64_t batches_at_sync_ = 0;  // durable_batches() when the last fsync returned; under sync_mutex_
  std::atomic<std::int64_t> delegated_{0};
  PageCacheBypass bypass_;
  std::optional<TimedCommit> last_commit_;  // of the previous step, still without its duration
  protocol::Instant last_step_at_{};
};

}  // namespace braid::storage
