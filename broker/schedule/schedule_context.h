#pragma once

#include <array>
#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "broker/logging/log_rate.h"
#include "broker/runtime/wake.h"
#include "broker/schedule/limits.h"
#include "broker/schedule/schedule_call.h"
#include "broker/schedule/scheduler_ports.h"
#include "storage/statistics/counted_histogram.h"

namespace braid::broker {

class HostedStore;
class LaneServices;
class MetadataLog;
class ScheduleRouter;

/// Lets at most kScheduleStepsMax coroutines in at a time, in the order of their arrival. One thread.
class ScheduleStepGate {
 public:
  boost::asio::awaitable<void> enter(boost::asio::io_context& loop) {
    if (inside_ < kScheduleStepsMax) {
      ++inside_;
      co_return;
    }
    Wake turn(loop);
    waiting_.push_back(&turn);
    co_await turn.wait();
  }
  void leave() {
    if (waiting_.empty()) {
      --inside_;
      return;
    }
    waiting_.front()->now();
    waiting_.pop_front();
  }

 private:
  std::size_t inside_ = 0;
  std::deque<Wake*> waiting_;  // at most one for each partition
};

/// From 1 ms to about 70 minutes.
using ScheduleLatenessHistogram = storage::CountedHistogram<24>;

/// What the schedule partitions of a broker share. Lane only.
struct ScheduleContext {
  LaneServices& lane;
  MetadataLog& metadata;
  ScheduleRouter& router;
  /// Called when a partition begins to sleep until a time on the wall clock.
  std::function<void()> watch_clock = {};
  /// Called from Partition::removed(). It may destroy the SchedulePartition.
  std::function<void(const ScheduleKey&)> removed = {};

  std::map<const HostedStore*, ScheduleStepGate> gates = {};
  std::size_t running_count = 0;   // partitions that have a scheduler
  std::size_t busy_count = 0;      // those that are not pausing
  std::size_t sleeping_count = 0;  // those whose pause has an end
  std::size_t memory_entries = 0;
  std::size_t prefetch_bytes_max = 0;
  std::size_t prefetched_bytes = 0;
  std::size_t prefetching_count = 0;  // partitions that hold some of those
  LogRate problem_rate = {};
  std::array<std::uint64_t, kScheduleFateNames.size()> records = {};  // by ScheduleFate
  std::map<std::string, std::uint64_t> unmatched_tombstones = {};     // by topic
  ScheduleLatenessHistogram lateness_ms{1};
};

}  // namespace braid::broker
