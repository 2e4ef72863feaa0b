#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "protocol/base/clock.h"
#include "storage/flush_policy.h"
#include "storage/types.h"

namespace braid::storage {

/// A commit gathers for at most half the duration of the recent commits, and never for longer than this.
inline constexpr std::chrono::nanoseconds kGatherTimeMax = std::chrono::milliseconds(10);
/// A shorter wait is not attempted, because a timer and a wake-up take about as long.
inline constexpr std::chrono::nanoseconds kGatherTimeMin = std::chrono::microseconds(100);
/// The duration of a larger commit depends on its size, so joining two of them saves little and idles the disk.
inline constexpr std::int64_t kGatherBytesMax = std::int64_t{256} << 10;
/// After waits that were in vain, at most this many commits start without one.
inline constexpr int kGatherBackoffCommitsMax = 128;

/// The rules of the group commit in both layouts: when a commit starts, and when the log is fsynced.
///
/// Clients that wait for their acknowledgements send again soon after a commit. If the next commit started at once, it
/// would miss them, and each write would wait for two fsyncs:
///
///     at once      [ A ][ B ][ A ][ B ]      A returns just after B's commit has started
///     gathering    [ A B ]..[ A B ]..        the writer waits until A and B have returned
///
/// The writer gathers only after it has seen writes overlap, so a lone client never waits. It backs off while the
/// writes that it expects do not come, as with producers at a fixed rate.
///
/// It has no clock, no lock and no disk. A step of the writer calls gathers(), writes, calls sync_for(), and after an
/// fsync synced(). The next step must follow at once, because its time marks the end of the commit.
class GroupCommit {
 public:
  /// What has been appended since the store was opened.
  struct Appends {
    std::int64_t durable_batches = 0;  // whose acknowledgements wait for an fsync
    LogPosition end;
  };
  struct Log {
    LogPosition written;
    LogPosition synced;
    LogPosition awaited = {};    // the writer must fsync up to here before it continues
    LogPosition requested = {};  // any thread should fsync up to here soon
  };
  struct Sync {
    std::optional<LogPosition> required = {};  // the next write waits until the log is synced up to here
    bool in_background = false;                // otherwise, another thread should fsync all that is written
  };

  /// `end` is where the log ends. It is synced up to there.
  GroupCommit(AsyncBounds bounds, LogPosition end) : bounds_(bounds), started_{0, end}, seen_written_(end) {}

  /// As ConcurrentWork::set_concurrent(). Without other threads, nothing can arrive during a wait.
  void set_concurrent(bool enabled);

  /// Whether the writer should wait for more appends, until next_step() at most. Otherwise the commit starts now.
  bool gathers(protocol::Instant now, Appends appends);
  /// Enforces flush.bytes and flush.interval.ms too. A background fsync is returned only once.
  Sync sync_for(protocol::Instant now, const Log& log);
  /// The commit is durable. The batches must be counted before any client can learn of that.
  void synced(std::int64_t durable_batches);
  /// When the writer has something to do even if nothing is appended.
  std::optional<protocol::Instant> next_step(LogPosition synced) const;

 private:
  void expect_returns(protocol::Instant now, std::int64_t queued);
  void judge_wait(std::int64_t pending);

  const AsyncBounds bounds_;
  bool is_concurrent_ = false;

  // The latest commit.
  Appends started_;
  protocol::Instant started_at_{};
  std::int64_t batches_ = 0;
  std::int64_t bytes_ = 0;
  std::optional<std::int64_t> queued_at_sync_;  // the batches that arrived during it, until the next step
  std::chrono::nanoseconds duration_{0};

  // The wait for the next one. All counts are of pending durable batches.
  std::int64_t expected_ = 0;
  std::int64_t expected_returns_ = 0;  // those of them that the latest commit has acknowledged
  protocol::Instant gather_until_{};
  std::optional<std::int64_t> pending_before_wait_;
  bool has_seen_overlap_ = false;
  int backoff_commits_ = 0;
  int commits_to_skip_ = 0;

  // The fsync that no client waits for.
  LogPosition seen_written_;
  LogPosition delegated_;
  protocol::Instant sync_at_{};
};

}  // namespace braid::storage
