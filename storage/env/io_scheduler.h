#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/env/io_admission.h"

namespace braid::storage {

/// Keeps the queue of one directory's disk short while durable writes are using it. The files of pace_file_system()
/// take an IoPermit for each uncached read and for the write-back of each write, on every thread. Thread-safe.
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

/// Why some I/O is not paced. An empty reason does not compile.
class UnpacedReason {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): the reason is written as a literal
  consteval UnpacedReason(const char* words) : text_(words) {
    if (text_.empty()) unpaced_io_needs_a_reason();
  }
  constexpr std::string_view text() const { return text_; }

 private:
  static void unpaced_io_needs_a_reason() {}

  std::string_view text_;
};

/// Sets the class of the calling thread's I/O while it exists. Without a scope, the class is kBackground.
class IoScope {
 public:
  explicit IoScope(IoClass io_class);
  ~IoScope();
  IoScope(const IoScope&) = delete;
  IoScope& operator=(const IoScope&) = delete;

 private:
  const IoClass enclosing_;
};

/// Exempts the calling thread's I/O from pacing while it exists, whatever its class. The exceptions are listed in
/// docs/internals/decisions/disk_scheduling.md.
class UnpacedIo {
 public:
  static constexpr const char* kWriteBackFollows = "the write only fills the page cache, and its write-back is paced";

  explicit UnpacedIo(UnpacedReason why);
  ~UnpacedIo();
  UnpacedIo(const UnpacedIo&) = delete;
  UnpacedIo& operator=(const UnpacedIo&) = delete;

  /// The reason for the calling thread's innermost exception. Empty if it has none.
  static std::string_view reason();

 private:
  const std::string_view enclosing_;
};

/// The right to have bytes() in flight. It covers all that its thread does meanwhile, so a thread holds at most one.
class IoPermit {
 public:
  /// Whether the calling thread's I/O has to wait for this scheduler, which may be null, at the moment.
  static bool is_needed(const IoScheduler* scheduler);
  /// Whether a scheduler has admitted the calling thread.
  static bool is_held();

  /// Waits for at most kIoWaitMax, and only if is_needed(). The scheduler must outlive this object.
  IoPermit(IoScheduler* scheduler, std::int64_t wanted_bytes);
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
