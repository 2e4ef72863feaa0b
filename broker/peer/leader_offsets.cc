#include "broker/peer/leader_offsets.h"

#include <iterator>
#include "broker/logging/log.h"
#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"
#include "broker/runtime/together.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {

namespace {

struct LeaderOffsetsRequest {
  BrokerId leader = kNoBroker;
  HostPort address;
  std::map<std::string_view, std::vector<protocol::ListOffsetsRequest::ListOffsetsPartition>> topics;
};

boost::asio::awaitable<void> ask_leader_for_offsets(Peers& peers, const MetadataImage& image,
                                                    const LeaderOffsetsRequest& wanted,
                                                    std::chrono::milliseconds timeout,
                                                    std::map<ReplicaKey, std::int64_t>& offsets) {
  constexpr std::int16_t kListOffsetsVersion = 6;
  std::vector<protocol::ListOffsetsRequest::ListOffsetsTopic> topics;
  topics.reserve(wanted.topics.size());
  for (const auto& topic : wanted.topics) topics.push_back({topic.first, topic.second});
  protocol::ListOffsetsRequest request;
  request.replica_id = protocol::BrokerId{kNoBroker};
  request.topics = topics;
  auto pending = peers.call<protocol::ListOffsetsResponse>(wanted.address, protocol::ApiKey::kListOffsets,
                                                           kListOffsetsVersion, request, timeout);
  const auto response = co_await std::move(pending);
  if (response.has_error()) {
    log(LogLevel::kDebug, "peer", "cannot get offsets from a leader",
        {{"broker", std::to_string(wanted.leader)}, {"error", response.error().message()}});
    co_return;
  }
  for (const auto& result : (*response)->message.topics) {
    const TopicImage* const topic = image.find(result.name);
    for (const auto& partition : result.partitions) {
      if (topic != nullptr && partition.error_code == protocol::ErrorCode::kNone && partition.offset >= 0)
        offsets[{topic->id, partition.partition_index}] = partition.offset;
    }
  }
}

}  // namespace

boost::asio::awaitable<std::map<ReplicaKey, std::int64_t>> load_leader_offsets(Peers& peers,
                                                                               boost::asio::io_context& loop,
                                                                               const MetadataImage& image,
                                                                               const LeaderOffsetsQuery& query) {
  std::map<BrokerId, LeaderOffsetsRequest> requests;
  for (const auto& [topic, index] : query.partitions) {
    const LeaderRoute route = route_to_leader(image, *topic, index, peers.listener_name());
    if (!route.remote) continue;
    LeaderOffsetsRequest& request = requests[route.leader];
    request.leader = route.leader;
    request.address = *route.remote;
    request.topics[topic->name].push_back({index, -1, query.timestamp});
  }
  std::map<ReplicaKey, std::int64_t> offsets;
  const auto ask = [&](std::size_t i) {
    const LeaderOffsetsRequest& wanted = std::next(requests.begin(), static_cast<std::ptrdiff_t>(i))->second;
    return ask_leader_for_offsets(peers, image, wanted, query.timeout, offsets);
  };
  co_await together(loop, requests.size(), ask);
  co_return offsets;
}

}  // namespace braid::broker
