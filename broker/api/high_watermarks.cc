#include "broker/api/high_watermarks.h"

#include <utility>
#include <vector>

#include "broker/api/consumer_lag.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/peer/leader_offsets.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/together.h"
#include "broker/share/state/share_coordinator.h"

namespace braid::broker {
namespace {

boost::asio::awaitable<void> add_consumed_topics(const GroupMachine& machine, std::string group, Pacer& pacer,
                                                 std::set<std::string>& names) {
  ConsumedTopics topics(machine, std::move(group));
  while (std::optional<std::string> topic = topics.next()) {
    names.insert(*std::move(topic));
    if (pacer.due()) co_await pacer.yield();
  }
}

}  // namespace

boost::asio::awaitable<void> HighWatermarks::load() {
  if (!node_.metadata.clustered()) co_return;
  const std::set<std::string> names = co_await consumed_topics();
  co_await load(names);
}

boost::asio::awaitable<void> HighWatermarks::load_for_groups(const std::vector<std::string>& groups) {
  if (!node_.metadata.clustered()) co_return;
  std::set<std::string> names;
  Pacer pacer;
  const auto logs = node_.groups.logs();
  for (const auto& group_log : logs) {
    for (const std::string& group : groups) {
      if (pacer.due()) co_await pacer.yield();
      if (group_log->is_loaded() && group_log->machine().groups().exists(group))
        co_await add_consumed_topics(group_log->machine(), group, pacer, names);
    }
  }
  co_await load(names);
}

boost::asio::awaitable<void> HighWatermarks::load(const std::set<std::string>& names) {
  if (!node_.metadata.clustered()) co_return;
  const auto image = node_.metadata.image();
  std::vector<LeaderOffsetsQuery> queries;
  Pacer pacer;
  for (const std::string& name : names) {
    if (pacer.due()) co_await pacer.yield();
    const TopicImage* const topic = image->find_stored(name);
    for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index) {
      if (pacer.due()) co_await pacer.yield();
      const PartitionState* const state = topic->partitions.find(index);
      if (state == nullptr || has_broker(state->isr, image->node_id)) continue;
      if (!remote_.try_emplace({topic->id, index}).second) continue;  // a view and its source have the same partitions
      if (queries.empty() || queries.back().partitions.size() == kRemoteWatermarksAtOnceMax)
        queries.push_back({.timeout = kRemoteWatermarkTimeout});
      queries.back().partitions.emplace_back(topic, index);
    }
  }
  if (queries.empty()) co_return;
  requested_ms_ = node_.clock.wall_now().milliseconds;
  const auto request = [&](std::size_t i) {
    LeaderOffsetsQuery query = queries[i / 2];
    if (i % 2 == 1) query.timestamp = LeaderOffsetsQuery::kEarliest;
    return load_remote(*image, std::move(query));
  };
  co_await together(node_.lane.loop(), 2 * queries.size(), request);
}

boost::asio::awaitable<void> HighWatermarks::load_remote(const MetadataImage& image, LeaderOffsetsQuery query) {
  co_await yield_to_own_loop();  // each request is encoded in a turn of its own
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
  Pacer pacer;
  const auto logs = node_.groups.logs();
  for (const auto& group_log : logs) {
    if (!group_log->is_loaded()) continue;
    const DurableGroups::Groups& groups = group_log->machine().durable().groups();
    for (auto next = groups.begin(); next != groups.end();) {
      const std::string group = next->first;
      co_await add_consumed_topics(group_log->machine(), group, pacer, names);
      if (pacer.due()) co_await pacer.yield();
      next = groups.upper_bound(group);
    }
  }
  const auto image = node_.metadata.image();
  const auto state_logs = node_.share_coordinator.runtime().logs();
  for (const auto& state_log : state_logs) {
    const auto& entries = state_log->table().entries();
    for (auto next = entries.begin(); next != entries.end();) {
      ShareKey key = next->first;
      if (const TopicImage* const topic = image->find(key.topic)) names.insert(topic->name);
      if (pacer.due()) co_await pacer.yield();
      key.partition = INT32_MAX;
      next = entries.upper_bound(key);
    }
  }
  co_return names;
}

}  // namespace braid::broker
