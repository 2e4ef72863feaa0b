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

namespace braid::storage {

/// Takes the log from the tail to the disk: all that has gathered as one write into blocks that exist, then one sync if
/// it is due. While that is on its way the next group gathers; nobody waits on purpose. A group that is about to be
/// fsynced uses direct I/O. Others go to the page cache, so their acknowledgements do not wait for the device,
/// unless the PageCacheBypass finds that slower.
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
  /// When a sync is due by time though nothing else happens.
  std::optional<protocol::Instant> next_sync() const;

  /// While enabled, step() leaves the fsyncs that no producer waits for to another thread, which calls sync().
  void set_background_sync(bool enabled);
  /// Any thread.
  bool wants_background_sync() const { return delegated_.load() > progress_.synced().value; }
  /// Any thread. Makes everything written so far durable.
  Result<void> sync();
  /// Nothing may be written or synced afterwards.
  void close_files();

 private:
  LogWriter(FileSystem& files, Tail& tail, LogProgress& progress, Options options,
            const PageCacheBypass::Options& bypass, AlignedBuffer last_block);

  Result<Step> work(protocol::Instant now);
  Result<void> write_or_wait(LogPosition published, protocol::Instant now);
  Result<void> release_prepared_blocks();
  Result<void> write_group(LogPosition published, protocol::Instant now);
  Result<void> write_gathered(LogPosition begin);
  bool prefers_page_cache(LogPosition begin) const;
  Result<void> open_file(LogPosition file);
  /// The first entry of a group says how far the log is synced, so that this is never older than one group.
  void stamp(LogPosition entry);
  /// The position up to which an fsync is complete or delegated.
  LogPosition sync_covered() const;
  bool must_sync() const;
  /// Called with sync_mutex_ held.
  Result<void> sync_locked();
  Result<void> sync_metadata();
  bool should_sync(protocol::Instant now) const;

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
  bool syncs_in_background_ = false;
  std::atomic<std::int64_t> delegated_{0};
  protocol::Instant unsynced_since_{};
  PageCacheBypass bypass_;
  std::optional<TimedCommit> last_commit_;  // of the previous step, still without its duration
  protocol::Instant last_step_at_{};
};

}  // namespace braid::storage
