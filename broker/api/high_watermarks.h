#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/api/node.h"
#include "broker/cluster/model/partition_state.h"
#include "broker/peer/leader_offsets.h"

namespace braid::broker {

/// How long another broker may take. It is well below the usual scrape timeout of 10 s.
inline constexpr std::chrono::seconds kRemoteWatermarkTimeout{1};

/// Partitions in one request to a leader, so that encoding and serving it are short turns of both lanes.
inline constexpr std::size_t kRemoteWatermarksAtOnceMax = 10'000;

/// The high watermarks that consumer lag is computed from. A coordinator need not host the partitions that its groups
/// consume, so it requests those from their leaders. Used on the lane.
class HighWatermarks {
 public:
  /// The node must outlive this object.
  explicit HighWatermarks(const Node& node) : node_(node) {}

  /// Covers the topics that this broker's groups consume. Waits at most kRemoteWatermarkTimeout.
  boost::asio::awaitable<void> load();
  /// The same for the topics of these groups, apart from share groups.
  boost::asio::awaitable<void> load_for_groups(const std::vector<std::string>& groups);
  /// The same for these topics.
  boost::asio::awaitable<void> load(const std::set<std::string>& names);
  /// `topic` is not a view. None if the partition does not exist or its leader did not respond.
  std::optional<std::int64_t> find(const TopicImage& topic, std::int32_t index) const;
  /// Whether the partition is known to have no records.
  bool is_empty(const TopicImage& topic, std::int32_t index) const;
  /// Whether the log ends before an offset that a group stored at `stored_ms`. A consumer may be ahead of find(),
  /// which can come from a follower or from before the commit.
  bool is_beyond_end(const TopicImage& topic, std::int32_t index, std::int64_t offset, std::int64_t stored_ms) const;

 private:
  /// Both are missing if the leader did not respond.
  struct RemoteOffsets {
    std::optional<std::int64_t> start;
    std::optional<std::int64_t> end;
  };

  boost::asio::awaitable<std::set<std::string>> consumed_topics() const;
  boost::asio::awaitable<void> load_remote(const MetadataImage& image, LeaderOffsetsQuery query);

  const Node& node_;
  std::map<ReplicaKey, RemoteOffsets> remote_;  // the partitions without an in-sync replica on this broker
  std::int64_t requested_ms_ = 0;
};

}  // namespace braid::broker
