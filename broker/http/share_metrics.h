#pragma once

#include <array>
#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "broker/api/lag_sum.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

class HighWatermarks;
struct Node;

/// A share group's lag on those partitions of a topic whose state this broker stores.
struct ShareTopicLag {
  LagSum sum = {};
  std::int32_t partitions_elsewhere = 0;
};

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
  std::map<std::pair<std::string, std::string>, ShareTopicLag> lags = {};  // by group and topic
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
boost::asio::awaitable<std::deque<SharePosition>> share_positions(const Node& node);
/// The positions must have been read before the watermarks were loaded, so that none seems to be beyond the end.
boost::asio::awaitable<void> add_share_lags(const Node& node, const std::deque<SharePosition>& positions,
                                            const HighWatermarks& watermarks, ShareFigures& figures);

}  // namespace braid::broker
