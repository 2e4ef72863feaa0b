#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/api/node.h"
#include "broker/cluster/model/partition_state.h"

namespace braid::broker {

/// How long another broker may take. It is well below the usual scrape timeout of 10 s.
inline constexpr std::chrono::seconds kRemoteWatermarkTimeout{1};

/// The high watermarks that consumer lag is computed from. A coordinator need not host the partitions that its groups
/// consume, so it requests those from their leaders. Used on the lane.
class HighWatermarks {
 public:
  /// The node must outlive this object.
  explicit HighWatermarks(const Node& node) : node_(node) {}

  /// Covers the topics that this broker's coordinators have offsets for. Waits at most kRemoteWatermarkTimeout.
  boost::asio::awaitable<void> load();
  /// The same for these topics.
  boost::asio::awaitable<void> load(const std::set<std::string>& names);
  /// `topic` is not a view. None if the partition does not exist or its leader did not respond.
  std::optional<std::int64_t> find(const TopicImage& topic, std::int32_t index) const;

 private:
  boost::asio::awaitable<std::set<std::string>> consumed_topics() const;

  const Node& node_;
  std::map<ReplicaKey, std::int64_t> remote_;
};

}  // namespace braid::broker
