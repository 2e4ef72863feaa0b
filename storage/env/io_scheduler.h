#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "protocol/base/clock.h"
#include "storage/env/io_admission.h"

namespace braid::storage {

/// Keeps the queue of one directory's disk short while durable writes are using it. Threads take part through an
/// IoScope; files then take an IoPermit for each uncached read and for the write-back of each write. Thread-safe.
class IoScheduler {
 public:
  struct Statistics {
    std::int64_t limit_bytes = 0;
    std::chrono::nanoseconds waited{0};  // by all threads together
  };

  /// The clock must outlive this object.
  explicit IoScheduler(const protocol::Clock& clock) : clock_(clock) {}

  /// A write of the log and its fsync, which started at `began`, have just completed.
  void note_durable_write(protocol::Instant began);
  /// False without recent durable writes. Read-ahead and write-back are then left to the kernel.
  bool is_pacing() const { return clock_.now() < paces_until_.load(std::memory_order_relaxed); }
  Statistics statistics() const;

 private:
  friend class IoPermit;

  IoAdmission::Request acquire(IoClass io_class, std::int64_t wanted_bytes);
  void release(const IoAdmission::Request& request);

  const protocol::Clock& clock_;
  std::atomic<protocol::Instant> paces_until_{protocol::Instant::min()};

  mutable std::mutex mutex_;  // never held during I/O
  std::condition_variable changed_;
  IoAdmission admission_;
  std::chrono::nanoseconds waited_{0};
};

/// Sets the scheduler and the class of the calling thread's I/O while it exists. Without a scope, I/O is not paced.
class IoScope {
 public:
  /// The scheduler may be null, and must otherwise outlive this object.
  IoScope(IoScheduler* scheduler, IoClass io_class);
  /// Keeps the scheduler of the enclosing scope.
  explicit IoScope(IoClass io_class);
  ~IoScope();
  IoScope(const IoScope&) = delete;
  IoScope& operator=(const IoScope&) = delete;

  /// Whether the calling thread needs permits at the moment.
  static bool is_paced();

 private:
  friend class IoPermit;

  const IoScope* const enclosing_;
  IoScheduler* const scheduler_;
  const IoClass class_;
};

/// The right to have bytes() in flight. A thread holds at most one.
class IoPermit {
 public:
  /// Waits for at most kIoWaitMax, and not at all if the thread is not paced.
  explicit IoPermit(std::int64_t wanted_bytes);
  ~IoPermit();
  IoPermit(const IoPermit&) = delete;
  IoPermit& operator=(const IoPermit&) = delete;

  /// All that was wanted, or else a multiple of kIoPieceBytes.
  std::int64_t bytes() const { return bytes_; }

 private:
  IoScheduler* scheduler_ = nullptr;
  IoAdmission::Request request_;
  std::int64_t bytes_;
};

}  // namespace braid::storage
