#include "broker/tiering/service/upload_throttle.h"

#include <algorithm>

namespace braid::broker {

void UploadThrottle::set_rate(std::int64_t bytes_per_second) {
  const std::lock_guard lock(mutex_);
  bytes_per_second_ = std::max<std::int64_t>(bytes_per_second, 1);
}

std::chrono::milliseconds UploadThrottle::admit(std::uint64_t bytes, protocol::Instant now) {
  constexpr double kWaitMsMax = 1000;  // the rate may be raised meanwhile
  const std::lock_guard lock(mutex_);
  const auto rate = static_cast<double>(bytes_per_second_);
  if (now > paid_at_) {
    owed_bytes_ = std::max(owed_bytes_ - rate * std::chrono::duration<double>(now - paid_at_).count(), 0.0);
    paid_at_ = now;
  }
  const std::chrono::milliseconds wait{static_cast<std::int64_t>(std::min(1000 * owed_bytes_ / rate, kWaitMsMax))};
  if (wait.count() == 0) owed_bytes_ += static_cast<double>(bytes);
  return wait;
}

}  // namespace braid::broker
