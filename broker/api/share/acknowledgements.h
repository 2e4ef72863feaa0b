#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/api/share/share_request.h"
#include "broker/share/delivery/share_sessions.h"

/// What ShareFetch and ShareAcknowledge have in common. Used on the lane.
namespace braid::broker {

// Session epochs with a meaning of their own.
inline constexpr std::int32_t kOpenSessionEpoch = 0;
inline constexpr std::int32_t kCloseSessionEpoch = -1;

/// check_share_request(), and the ids.
ApiError check_session_request(const Node& node, const ClientFacts& client, std::optional<std::string_view> group_id,
                               std::optional<std::string_view> member_id);
/// Checks the epoch of a request that continues or closes a session. `session` is null if there is none.
ApiError continue_session(ShareSession* session, std::int32_t epoch);
/// Ends the session, and waits until the release of its records is stored.
boost::asio::awaitable<void> close_session(Node& node, std::string_view group_id, std::string_view member_id);

/// The topic and the local replica of a partition that a member names. `source` is set unless there is an error.
struct LocatedPartition {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  const TopicImage* topic = nullptr;
  Partition* source = nullptr;
};
/// Fails with UNKNOWN_TOPIC_ID, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION or NOT_LEADER_OR_FOLLOWER.
LocatedPartition locate_partition(Node& node, const MetadataImage& image, const Permissions& permissions,
                                  const ConsumedPartition& id);

/// The acknowledgements of one partition, and their result.
struct PartitionVerdicts {
  ConsumedPartition id = {};
  std::vector<Acknowledgement> verdicts = {};
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::shared_ptr<SharePartition> awaited = {};

  /// Adds the next batch of the request. A malformed one sets INVALID_REQUEST.
  void add(std::int64_t first, std::int64_t last, std::span<const std::int8_t> types, bool may_renew);
  std::optional<std::string_view> error_message() const;
};

/// The partitions of a request, without those that acknowledge nothing unless `keeps_empty`.
template <class Topic>
std::vector<PartitionVerdicts> parse_verdicts(std::span<const Topic> topics, bool may_renew, bool keeps_empty) {
  std::vector<PartitionVerdicts> all;
  for (const Topic& topic : topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.acknowledgement_batches.empty() && !keeps_empty) continue;
      PartitionVerdicts& parsed = all.emplace_back();
      parsed.id = {topic.topic_id, partition.partition_index};
      for (const auto& batch : partition.acknowledgement_batches)
        parsed.add(batch.first_offset, batch.last_offset, batch.acknowledge_types, may_renew);
    }
  }
  return all;
}

/// Applies the verdicts of all partitions, and then waits until they are committed.
boost::asio::awaitable<void> acknowledge_all(Node& node, const ShareSession& session, const Permissions& permissions,
                                             std::span<PartitionVerdicts> all);

/// Groups the partitions of a response, in which those of one topic are adjacent, by topic.
template <class Topic, class Data>
std::vector<Topic> topics_of_response(std::span<const protocol::Uuid> topic_ids, const std::vector<Data>& partitions) {
  std::vector<Topic> topics;
  for (std::size_t begin = 0, end = 0; begin < partitions.size(); begin = end) {
    while (end < partitions.size() && topic_ids[end] == topic_ids[begin]) ++end;
    topics.push_back({topic_ids[begin], std::span(partitions).subspan(begin, end - begin)});
  }
  return topics;
}

}  // namespace braid::broker
