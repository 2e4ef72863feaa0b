#include "broker/runtime/turn_meter.h"

#include <algorithm>

namespace braid::broker {

void TurnMeter::start() {
  read_at_ = window_began_ = clock_.now();
  cpu_time_read_ = cpu_time_();
}

void TurnMeter::turn_ended() {
  const protocol::Instant now = clock_.now();
  if (now - read_at_ < kResolution) return;
  read_at_ = now;
  const Duration cpu_time = cpu_time_();
  const Duration turn = cpu_time - std::exchange(cpu_time_read_, cpu_time);
  if (const auto windows = (now - window_began_) / kWindow; windows > 0) {
    window_began_ += windows * kWindow;
    longest_before_ = windows == 1 ? longest_ : Duration(0);
    longest_ = {};
  }
  longest_ = std::max(longest_, turn);
  if (turn > kLongTurn) ++long_count_;
}

TurnMeter::Statistics TurnMeter::statistics() const { return {std::max(longest_, longest_before_), long_count_}; }

}  // namespace braid::broker
