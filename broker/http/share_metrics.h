#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/lag_sum.h"
#include "protocol/base/uuid.h"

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
  std::map<std::pair<std::string, std::string>, LagSum> lags = {};  // by group and topic
};

/// How far a share group has come in a partition whose state this broker stores.
struct SharePosition {
  std::string group;
  protocol::Uuid topic;
  std::int32_t partition = 0;
  std::int64_t start_offset = 0;
  std::int32_t complete_count = 0;
};

/// Without the lags. Lane, as are the next two.
ShareFigures share_figures(const Node& node);
std::vector<SharePosition> share_positions(const Node& node);
/// The positions must have been read before the watermarks were loaded, so that none seems to be beyond the end.
void add_share_lags(const Node& node, const std::vector<SharePosition>& positions, const HighWatermarks& watermarks,
                    ShareFigures& figures);

void add_share_metrics(const ShareFigures& figures, MetricFamilies& page);

}  // namespace braid::broker
