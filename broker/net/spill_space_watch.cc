#include "broker/net/spill_space_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/net/limits.h"
#include "broker/net/spill_thread.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

void SpillSpaceWatch::add(SpillUser& user) {
  if (!user.is_linked()) users_.push_back(user);
  measure();
}

void SpillSpaceWatch::measure() {
  if (users_.empty() || std::exchange(is_measuring_, true)) return;
  spill_.run([this, &loop = loop_](SpillFile& file) {
    post_to(loop, [this, spare_bytes = file.fit_free_space()] { measured(spare_bytes); });
  });
}

// After an error the file may be too large, and closing it frees its space in any case.
void SpillSpaceWatch::measured(const protocol::Result<std::int64_t>& spare_bytes) {
  is_measuring_ = false;
  if (users_.empty()) return;
  if (spare_bytes.has_error() || *spare_bytes < 0) {
    const std::function<void()> disconnect = std::move(users_.front().disconnect);
    users_.pop_front();
    disconnect();
    return measure();
  }
  const std::chrono::milliseconds safe(*spare_bytes / static_cast<std::int64_t>(kSpillCompetingBytesPerMs));
  timer_.expires_after(std::clamp(safe, kSpillSpaceCheckIntervalMin, kSpillSpaceCheckIntervalMax));
  timer_.on_expiry([this] { measure(); });
}

}  // namespace braid::broker
