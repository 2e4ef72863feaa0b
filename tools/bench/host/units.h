#pragma once

#include <cstdint>

namespace braid::bench {

inline constexpr std::uint64_t kKiB = 1024;
inline constexpr std::uint64_t kMiB = 1024 * kKiB;
inline constexpr double kMillisecondsPerSecond = 1000;

constexpr double ratio(std::uint64_t dividend, std::uint64_t divisor) {
  return divisor == 0 ? 0 : static_cast<double>(dividend) / static_cast<double>(divisor);
}

constexpr double to_mib(std::uint64_t bytes) { return ratio(bytes, kMiB); }

}  // namespace braid::bench
