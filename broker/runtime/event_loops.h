#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <vector>

#include "broker/runtime/loop.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/system_clock.h"
#include "broker/runtime/turn_meter.h"

namespace braid::broker {

/// The loops of a broker. The first one runs the lane and accepts connections.
class EventLoops {
 public:
  explicit EventLoops(std::size_t count) : loops_(count) {}

  std::size_t size() const { return loops_.size(); }
  boost::asio::io_context& operator[](std::size_t index) { return loops_[index].context(); }
  boost::asio::io_context& first() { return loops_.front().context(); }
  /// Only on the first loop.
  TurnMeter::Statistics lane_turns() const { return lane_meter_.statistics(); }

  /// Starts a thread for each other loop, calls `started`, and runs the first loop. Returns when all have stopped.
  void run(const std::function<void()>& started);
  /// Any thread. Handlers that are queued do not run any more.
  void stop();

 private:
  const SystemClock clock_;
  TurnMeter lane_meter_{clock_, thread_ran};
  std::vector<Loop> loops_;
};

}  // namespace braid::broker
