#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/schedule/schedule_context.h"

namespace braid::broker {

struct Node;

struct ScheduleFigures {
  /// The partitions of a topic that this broker leads.
  struct Topic {
    std::int64_t waiting = 0;
    std::int64_t next_due_ms = INT64_MAX;
    std::int64_t lateness_ms = 0;
    std::int64_t blocked_partitions = 0;
  };

  std::map<std::string, Topic> topics;
  decltype(ScheduleContext::records) records = {};
  decltype(ScheduleContext::unmatched_tombstones) unmatched_tombstones;
  ScheduleLatenessHistogram::Counts lateness_ms;
};

/// Null unless this broker has led a schedule partition. Lane.
boost::asio::awaitable<std::shared_ptr<const ScheduleFigures>> schedule_figures(const Node& node);

}  // namespace braid::broker
