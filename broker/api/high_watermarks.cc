#include "broker/api/high_watermarks.h"

#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/logging/log.h"
#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/together.h"
#include "broker/share/state/share_coordinator.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {

struct HighWatermarks::LeaderRequest {
  HostPort address;
  std::map<std::string_view, std::vector<protocol::ListOffsetsRequest::ListOffsetsPartition>> topics;
};

boost::asio::awaitable<void> HighWatermarks::load() {
  if (!node_.metadata.clustered()) co_return;
  const std::set<std::string> names = co_await consumed_topics();
  co_await load(names);
}

boost::asio::awaitable<void> HighWatermarks::load(const std::set<std::string>& names) {
  if (!node_.metadata.clustered()) co_return;
  constexpr std::int64_t kLatestTimestamp = -1;
  const auto image = node_.metadata.image();
  std::set<const TopicImage*> seen;  // a view and its source have the same partitions
  std::map<BrokerId, LeaderRequest> requests;
  for (const std::string& name : names) {
    const TopicImage* const topic = image->find_stored(name);
    if (topic == nullptr || !seen.insert(topic).second) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const PartitionState* const state = topic->partitions.find(index);
      if (state == nullptr || has_broker(state->isr, image->node_id)) continue;
      const LeaderRoute route = route_to_leader(*image, *topic, index, node_.peers.listener_name());
      if (!route.remote) continue;
      LeaderRequest& request = requests[route.leader];
      request.address = *route.remote;
      request.topics[topic->name].push_back({index, -1, kLatestTimestamp});
    }
  }
  const auto ask = [&](std::size_t i) {
    const auto& [leader, wanted] = *std::next(requests.begin(), static_cast<std::ptrdiff_t>(i));
    return ask_leader(*image, leader, wanted);
  };
  co_await together(node_.lane.loop(), requests.size(), ask);
}

std::optional<std::int64_t> HighWatermarks::find(const TopicImage& topic, std::int32_t index) const {
  if (const auto found = remote_.find({topic.id, index}); found != remote_.end()) return found->second;
  const Partition* const partition = node_.registry.find(topic.id, index);
  if (partition == nullptr) return std::nullopt;
  return partition->high_watermark().value;
}

boost::asio::awaitable<std::set<std::string>> HighWatermarks::consumed_topics() const {
  std::set<std::string> names;
  const auto logs = node_.groups.logs();
  for (const auto& group_log : logs) {
    if (!group_log->is_loaded()) continue;
    for (const auto& group : group_log->machine().durable().groups())
      for (const auto& topic : group.second.offsets) names.insert(topic.first);
    co_await yield_to(node_.lane.loop());
  }
  const auto image = node_.metadata.image();
  for (const auto& state_log : node_.share_coordinator.runtime().logs()) {
    for (const auto& entry : state_log->table().entries())
      if (const TopicImage* const topic = image->find(entry.first.topic)) names.insert(topic->name);
  }
  co_return names;
}

boost::asio::awaitable<void> HighWatermarks::ask_leader(const MetadataImage& image, BrokerId leader,
                                                        const LeaderRequest& wanted) {
  constexpr std::int16_t kListOffsetsVersion = 6;
  std::vector<protocol::ListOffsetsRequest::ListOffsetsTopic> topics;
  topics.reserve(wanted.topics.size());
  for (const auto& topic : wanted.topics) topics.push_back({topic.first, topic.second});
  protocol::ListOffsetsRequest request;
  request.replica_id = protocol::BrokerId{kNoBroker};
  request.topics = topics;
  auto pending = node_.peers.call<protocol::ListOffsetsResponse>(wanted.address, protocol::ApiKey::kListOffsets,
                                                                 kListOffsetsVersion, request, kRemoteWatermarkTimeout);
  const auto response = co_await std::move(pending);
  if (response.has_error()) {
    log(LogLevel::kDebug, "groups", "cannot get high watermarks for consumer lag",
        {{"broker", std::to_string(leader)}, {"error", response.error().message()}});
    co_return;
  }
  for (const auto& result : (*response)->message.topics) {
    const TopicImage* const topic = image.find(result.name);
    for (const auto& partition : result.partitions) {
      if (topic != nullptr && partition.error_code == protocol::ErrorCode::kNone && partition.offset >= 0)
        remote_[{topic->id, partition.partition_index}] = partition.offset;
    }
  }
}

}  // namespace braid::broker
