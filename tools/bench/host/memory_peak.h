#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <thread>

namespace braid::bench {

/// Samples the anonymous memory of a process on a thread of its own. Linux keeps a peak only of all resident pages,
/// which include those of mapped log files.
class MemoryPeak {
 public:
  /// With 0, nothing is sampled.
  explicit MemoryPeak(pid_t process);
  ~MemoryPeak();
  MemoryPeak(const MemoryPeak&) = delete;
  MemoryPeak& operator=(const MemoryPeak&) = delete;

  /// The largest sample so far. None if the process cannot be inspected.
  std::optional<std::uint64_t> anonymous_bytes() const;

 private:
  std::atomic<std::uint64_t> bytes_max_{0};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace braid::bench
