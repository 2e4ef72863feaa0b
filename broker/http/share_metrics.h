#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace braid::broker {

class HighWatermarks;
class MetricFamilies;
struct Node;

/// The share sessions of this broker, and the share partitions whose state it stores.
struct ShareFigures {
  std::size_t sessions = 0;
  std::size_t partitions = 0;
  std::uint64_t acquired = 0;
  std::array<std::uint64_t, 5> acknowledged = {};  // by AcknowledgeType
  std::uint64_t expired_locks = 0;
  std::uint64_t state_writes = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t dropped_dead_letters = 0;
  std::int64_t waiting = 0;
  std::uint64_t deleted_while_waiting = 0;
  std::map<std::pair<std::string, std::string>, std::int64_t> lags = {};  // by group and topic
};

/// Lane. Without `watermarks`, the lags are left out.
ShareFigures share_figures(const Node& node, const HighWatermarks* watermarks);
void add_share_metrics(const ShareFigures& figures, MetricFamilies& page);

}  // namespace braid::broker
