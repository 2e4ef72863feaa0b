#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

#include "storage/log_store.h"
#include "storage/types.h"

namespace braid::storage {

/// A write and the fsync that a producer waited for.
struct TimedCommit {
  LogPosition begin;
  LogPosition end;
  std::chrono::nanoseconds duration{0};
};

/// The few numbers that lane and writer share. Each has one writer at a time and only grows; a number that is seen
/// makes everything before it seen too.
class LogProgress {
 public:
  explicit LogProgress(LogPosition end)
      : published_(end.value), sync_wanted_(end.value), written_(end.value), synced_(end.value) {}

  /// Lane: the tail holds whole entries up to `end`.
  void publish(LogPosition end, bool wants_sync) {
    if (wants_sync) sync_wanted_.store(end.value, std::memory_order_relaxed);
    published_.store(end.value, std::memory_order_release);
    if (wants_sync) durable_batches_.store(durable_batches() + 1, std::memory_order_release);
  }
  LogPosition published() const { return LogPosition{published_.load(std::memory_order_acquire)}; }
  /// How many batches have asked for an fsync since the store was opened. Each is published before it is counted.
  std::int64_t durable_batches() const { return durable_batches_.load(std::memory_order_acquire); }
  /// Any thread: all that is published by now is to be synced.
  void want_sync() {
    const std::int64_t end = published().value;
    std::int64_t wanted = want_sync_of_all_.load();
    while (wanted < end && !want_sync_of_all_.compare_exchange_weak(wanted, end)) {
    }
  }
  /// The end of the last batch whose acknowledgement waits for an fsync.
  LogPosition sync_awaited() const { return LogPosition{sync_wanted_.load(std::memory_order_relaxed)}; }
  LogPosition sync_wanted() const {
    return LogPosition{
        std::max(sync_wanted_.load(std::memory_order_relaxed), want_sync_of_all_.load(std::memory_order_acquire))};
  }
  /// Any thread: something is published that is not written, or a sync is asked for.
  bool wants_write_out() const {
    return published() > written() || sync_wanted() > synced() || metadata_changed_.load();
  }

  /// Lane. The next fsync of the log would have to write file system metadata. An idle writer runs it now, so that no
  /// producer waits for it.
  void note_metadata_change() { metadata_changed_.store(true); }
  /// Writer.
  bool take_metadata_change() { return metadata_changed_.load() && metadata_changed_.exchange(false); }

  /// Writer. The commit is dropped if the lane has not taken the previous one, because a sample is enough.
  void offer_commit(const TimedCommit& commit) {
    if (has_commit_.load(std::memory_order_acquire)) return;
    commit_ = commit;
    has_commit_.store(true, std::memory_order_release);
  }
  /// Lane.
  std::optional<TimedCommit> take_commit() {
    if (!has_commit_.load(std::memory_order_acquire)) return std::nullopt;
    const TimedCommit commit = commit_;
    has_commit_.store(false, std::memory_order_release);
    return commit;
  }

  /// Writer.
  void wrote(LogPosition end) { written_.store(end.value, std::memory_order_release); }
  void synced(LogPosition end) {
    sync_count_.fetch_add(1, std::memory_order_relaxed);
    synced_.store(end.value, std::memory_order_release);
  }
  void fail() { failed_.store(true, std::memory_order_release); }
  void set_waits_for_space(bool waits) { waits_for_space_.store(waits); }

  LogPosition written() const { return LogPosition{written_.load(std::memory_order_acquire)}; }
  LogPosition synced() const { return LogPosition{synced_.load(std::memory_order_acquire)}; }
  std::int64_t sync_count() const { return sync_count_.load(std::memory_order_relaxed); }
  bool failed() const { return failed_.load(std::memory_order_acquire); }
  bool waits_for_space() const { return waits_for_space_.load(); }
  Progress snapshot() const {
    const LogPosition synced_before = synced();
    return {written(), synced_before, failed(), waits_for_space()};
  }

  /// Held while blocks are zeroed with direct I/O, and during a buffered write. One large folio of the page cache may
  /// cover both ranges, and if it becomes dirty during a direct write, Linux fails the file's next fsync.
  std::mutex& page_cache_mutex() const { return page_cache_mutex_; }

 private:
  mutable std::mutex page_cache_mutex_;
  std::atomic<std::int64_t> published_;
  std::atomic<std::int64_t> sync_wanted_;
  std::atomic<std::int64_t> durable_batches_{0};
  std::atomic<std::int64_t> want_sync_of_all_{0};
  std::atomic<std::int64_t> written_;
  std::atomic<std::int64_t> synced_;
  std::atomic<std::int64_t> sync_count_{0};
  std::atomic<bool> failed_{false};
  std::atomic<bool> waits_for_space_{false};
  std::atomic<bool> metadata_changed_{false};
  std::atomic<bool> has_commit_{false};
  TimedCommit commit_;  // the lane's while has_commit_ is set, and otherwise the writer's
};

}  // namespace braid::storage
