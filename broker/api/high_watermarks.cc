#include "broker/api/high_watermarks.h"

#include <utility>
#include <vector>

#include "broker/api/consumer_lag.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/peer/leader_offsets.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/together.h"
#include "broker/share/state/share_coordinator.h"

namespace braid::broker {

boost::asio::awaitable<void> HighWatermarks::load() {
  if (!node_.metadata.clustered()) co_return;
  const std::set<std::string> names = co_await consumed_topics();
  co_await load(names);
}

boost::asio::awaitable<void> HighWatermarks::load(const std::set<std::string>& names) {
  if (!node_.metadata.clustered()) co_return;
  const auto image = node_.metadata.image();
  std::set<const TopicImage*> seen;  // a view and its source have the same partitions
  LeaderOffsetsQuery query{.timeout = kRemoteWatermarkTimeout};
  for (const std::string& name : names) {
    const TopicImage* const topic = image->find_stored(name);
    if (topic == nullptr || !seen.insert(topic).second) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const PartitionState* const state = topic->partitions.find(index);
      if (state == nullptr || has_broker(state->isr, image->node_id)) continue;
      query.partitions.emplace_back(topic, index);
      remote_.try_emplace({topic->id, index});
    }
  }
  if (query.partitions.empty()) co_return;
  LeaderOffsetsQuery starts = query;
  starts.timestamp = LeaderOffsetsQuery::kEarliest;
  requested_ms_ = node_.clock.wall_now().milliseconds;
  const auto request = [&](std::size_t i) { return load_remote(*image, i == 0 ? query : starts); };
  co_await together(node_.lane.loop(), 2, request);
}

boost::asio::awaitable<void> HighWatermarks::load_remote(const MetadataImage& image, const LeaderOffsetsQuery& query) {
  const auto offsets = co_await load_leader_offsets(node_.peers, node_.lane.loop(), image, query);
  for (const auto& [key, offset] : offsets)
    (query.timestamp == LeaderOffsetsQuery::kEarliest ? remote_[key].start : remote_[key].end) = offset;
}

std::optional<std::int64_t> HighWatermarks::find(const TopicImage& topic, std::int32_t index) const {
  if (const auto found = remote_.find({topic.id, index}); found != remote_.end()) return found->second.end;
  const Partition* const partition = node_.registry.find(topic.id, index);
  if (partition == nullptr) return std::nullopt;
  return partition->high_watermark().value;
}

bool HighWatermarks::is_empty(const TopicImage& topic, std::int32_t index) const {
  if (const auto found = remote_.find({topic.id, index}); found != remote_.end())
    return found->second.end && found->second.start.value_or(0) >= *found->second.end;
  const Partition* const partition = node_.registry.find(topic.id, index);
  return partition != nullptr && partition->log_start() >= partition->high_watermark();
}

bool HighWatermarks::is_beyond_end(const TopicImage& topic, std::int32_t index, std::int64_t offset,
                                   std::int64_t stored_ms) const {
  if (const auto found = remote_.find({topic.id, index}); found != remote_.end())
    return stored_ms < requested_ms_ && offset > found->second.end.value_or(INT64_MAX);
  const Partition* const partition = node_.registry.find(topic.id, index);
  return partition != nullptr && offset > partition->view().end.value;
}

boost::asio::awaitable<std::set<std::string>> HighWatermarks::consumed_topics() const {
  std::set<std::string> names;
  const auto logs = node_.groups.logs();
  for (const auto& group_log : logs) {
    if (!group_log->is_loaded()) continue;
    for (const auto& group : group_log->machine().durable().groups())
      for (const std::string& topic : consumed_topics_of(group_log->machine(), group.first)) names.insert(topic);
    co_await yield_to(node_.lane.loop());
  }
  const auto image = node_.metadata.image();
  for (const auto& state_log : node_.share_coordinator.runtime().logs()) {
    for (const auto& entry : state_log->table().entries())
      if (const TopicImage* const topic = image->find(entry.first.topic)) names.insert(topic->name);
  }
  co_return names;
}

}  // namespace braid::broker
