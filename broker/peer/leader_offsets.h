#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <vector>
#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/image.h"

namespace braid::broker {

class Peers;

/// Asks other brokers for the starts or the high watermarks of partitions that they lead.
struct LeaderOffsetsQuery {
  static constexpr std::int64_t kLatest = -1;
  static constexpr std::int64_t kEarliest = -2;

  std::int64_t timestamp = kLatest;
  std::chrono::milliseconds timeout{0};
  std::vector<std::pair<const TopicImage*, std::int32_t>> partitions = {};
};

/// Sends one request to each leader. The result lacks the partitions that this broker leads, and those whose leader did
/// not respond. The arguments must stay alive until it returns.
boost::asio::awaitable<std::map<ReplicaKey, std::int64_t>> load_leader_offsets(Peers& peers,
                                                                               boost::asio::io_context& loop,
                                                                               const MetadataImage& image,
                                                                               const LeaderOffsetsQuery& query);

}  // namespace braid::broker
