#pragma once

#include <atomic>
#include <cstdint>

namespace braid::broker {

/// The logins on one listener since the broker started. Any thread.
struct AuthenticationCounters {
  std::atomic<std::uint64_t> successful{0};
  std::atomic<std::uint64_t> failed{0};
  std::atomic<std::uint64_t> successful_reauthentications{0};
  std::atomic<std::uint64_t> failed_reauthentications{0};
  std::atomic<std::uint64_t> expired_connections{0};
};

}  // namespace braid::broker
