#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>

#include "storage/log_store.h"
#include "storage/types.h"

namespace braid::storage {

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
  }
  LogPosition published() const { return LogPosition{published_.load(std::memory_order_acquire)}; }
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
  bool wants_write_out() const { return published() > written() || sync_wanted() > synced(); }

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
  std::atomic<std::int64_t> want_sync_of_all_{0};
  std::atomic<std::int64_t> written_;
  std::atomic<std::int64_t> synced_;
  std::atomic<std::int64_t> sync_count_{0};
  std::atomic<bool> failed_{false};
  std::atomic<bool> waits_for_space_{false};
};

}  // namespace braid::storage
