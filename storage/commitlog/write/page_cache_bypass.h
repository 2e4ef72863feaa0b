#pragma once

#include <chrono>
#include <cstdint>

#include "storage/commitlog/write/thread_clock.h"

namespace braid::storage {

/// Decides when writes that no fsync waits for use direct I/O: while the page cache is so slow that it limits the
/// ingest rate, and the disk is not slower. It judges windows of written bytes by the times that it is given, and does
/// no I/O. One thread.
class PageCacheBypass {
 public:
  /// Tests change these.
  struct Options {
    std::int64_t window_bytes = std::int64_t{4} << 20;
    /// Smaller buffered writes are not judged, because a direct write of their size mostly waits for the device.
    std::int64_t write_bytes_min = std::int64_t{128} << 10;
    ThreadTimes (*read_times)() = &read_thread_times;
  };

  /// A buffered write costs about a third of this where the kernel has free pages at hand.
  static constexpr std::chrono::nanoseconds kSlowCpuPerByte{1};
  /// Buffered writes limit nothing while they take less than this fraction of a CPU.
  static constexpr int kElapsedPerCpuMax = 10;
  /// A bypass lasts this many windows, and twice as many each time that the page cache is still slow after it.
  static constexpr std::int64_t kWindowsMin = 4;
  static constexpr std::int64_t kWindowsMax = 64;
  /// Buffered windows that follow a bypass in which the disk was slower.
  static constexpr int kPauseWindows = 64;

  explicit PageCacheBypass(const Options& options) : options_(options) {}

  bool is_active() const { return is_active_; }
  /// Whether wrote() needs to know of a write of this size.
  bool judges(std::int64_t bytes, bool is_buffered) const {
    return is_buffered ? bytes >= options_.write_bytes_min : is_active_;
  }
  ThreadTimes read_times() const { return options_.read_times(); }
  /// Takes the times from before and after a write, which was direct exactly if is_active().
  void wrote(std::int64_t bytes, const ThreadTimes& before, const ThreadTimes& after);

 private:
  struct Sample {
    std::int64_t bytes = 0;
    std::chrono::nanoseconds cost{0};  // CPU time of buffered writes, or the duration of direct ones
    std::chrono::nanoseconds began{0};
    std::chrono::nanoseconds elapsed{0};  // including the pauses between the writes

    std::chrono::duration<double> cost_per_byte() const { return cost / static_cast<double>(bytes); }
    std::chrono::duration<double> elapsed_per_byte() const { return elapsed / static_cast<double>(bytes); }
  };

  void judge_buffered();
  void judge_direct();

  Options options_;
  bool is_active_ = false;
  Sample current_;  // a buffered window, or the whole bypass
  Sample slow_;     // the buffered window that started the bypass
  std::int64_t windows_ = kWindowsMin;
  int pause_windows_ = 0;
};

}  // namespace braid::storage
