#include "tools/bench/host/memory_peak.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "tools/bench/host/files.h"

namespace braid::bench {

MemoryPeak::MemoryPeak(pid_t process) {
  if (process <= 0) return;
  thread_ = std::thread([this, path = fmt::format("/proc/{}/status", process)] {
    constexpr double kSampleSeconds = 0.05;
    for (; !stopping_; wait_for_events(-1, 0, kSampleSeconds))
      bytes_max_ = std::max(bytes_max_.load(), number_of(read_text(path), "RssAnon") * kKiB);
  });
}

MemoryPeak::~MemoryPeak() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

std::optional<std::uint64_t> MemoryPeak::anonymous_bytes() const {
  const std::uint64_t bytes = bytes_max_;
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

}  // namespace braid::bench
