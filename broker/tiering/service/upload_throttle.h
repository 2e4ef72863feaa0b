#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>

#include "protocol/base/clock.h"

namespace braid::broker {

/// Keeps a broker's uploads to an average rate: an object may start once those before it are paid for. Any thread.
class UploadThrottle {
 public:
  void set_rate(std::int64_t bytes_per_second);
  /// Returns zero and charges the bytes, or returns how long to wait before asking again.
  std::chrono::milliseconds admit(std::uint64_t bytes, protocol::Instant now);

 private:
  std::mutex mutex_;
  // Guarded by mutex_.
  std::int64_t bytes_per_second_ = INT64_MAX;
  double owed_bytes_ = 0;
  protocol::Instant paid_at_;
};

}  // namespace braid::broker
