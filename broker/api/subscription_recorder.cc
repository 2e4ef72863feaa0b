#include "broker/api/subscription_recorder.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/consumer_lag.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/metadata/features.h"
#include "broker/runtime/pacer.h"

namespace braid::broker {
namespace {

bool has_unknown_end(const SubscriptionStart& start) {
  return std::ranges::count(start.ends, SubscriptionStart::kUnknownEnd) > 0;
}

/// Null until block 0 exists, which is written last.
const DurableGroups::StartBlocks* find_start_blocks(const DurableGroups::DurableGroup& group,
                                                    const std::string& topic) {
  const auto found = group.subscription_starts.find(topic);
  return found != group.subscription_starts.end() && found->second.contains(0) ? &found->second : nullptr;
}

/// Records the starts for the changed groups of one log.
class SubscriptionRecorder {
 public:
  SubscriptionRecorder(const Node& node, GroupLog& log) : node_(node), log_(log) {}

  /// Returns the groups that have to be tried again.
  boost::asio::awaitable<std::set<std::string>> run(std::set<std::string> groups) {
    for (const std::string& group : groups) {
      if (pacer_.due()) co_await pacer_.yield();
      if (group.size() > kSubscriptionStartGroupIdBytesMax) continue;
      ConsumedTopics topics(log_.machine(), group, ConsumedTopics::kOnlySubscribed);
      while (std::optional<std::string> topic = topics.next()) {
        if (needs_start(group, *topic)) wanted_.emplace_back(group, *std::move(topic));
        if (wanted_.size() == kSubscriptionStartsAtOnceMax) co_await record_wanted();
        if (pacer_.due()) co_await pacer_.yield();
      }
    }
    co_await record_wanted();
    co_return std::move(unfinished_);
  }

 private:
  bool needs_start(const std::string& group, const std::string& topic) const {
    constexpr std::size_t kValidTopicNameBytesMax = 249;
    const DurableGroups::DurableGroup* const durable = log_.machine().durable().find(group);
    if (durable == nullptr || topic.size() > kValidTopicNameBytesMax) return false;
    const DurableGroups::StartBlocks* const blocks = find_start_blocks(*durable, topic);
    return blocks == nullptr ||
           std::ranges::any_of(*blocks, [](const auto& each) { return has_unknown_end(each.second); });
  }

  boost::asio::awaitable<void> record_wanted() {
    const auto wanted = std::exchange(wanted_, {});
    const auto image = node_.metadata.image();
    std::set<std::string> names;
    for (const auto& each : wanted) names.insert(each.second);
    HighWatermarks watermarks(node_);
    co_await watermarks.load(names);
    for (const auto& [group, topic] : wanted) {
      const TopicImage* const stored = image->find_stored(topic);
      if (needs_start(group, topic)) record(watermarks, group, topic, stored);
      if (needs_start(group, topic)) unfinished_.insert(group);
      constexpr std::size_t kItemsPerAppend = 20;
      const auto partitions = static_cast<std::size_t>(stored != nullptr ? stored->partition_count : 0);
      if (pacer_.due(kItemsPerAppend + partitions)) co_await pacer_.yield();
    }
  }

  /// Writes the blocks of a new subscription, or completes those with unknown ends. `topic` is null if it is missing.
  void record(const HighWatermarks& watermarks, const std::string& group, const std::string& name,
              const TopicImage* topic) {
    const DurableGroups::StartBlocks* const blocks = find_start_blocks(*log_.machine().durable().find(group), name);
    const std::int32_t count = topic != nullptr ? topic->partition_count : 0;
    const std::int32_t last =
        blocks != nullptr ? blocks->rbegin()->first : std::max(count - 1, 0) / kSubscriptionBlockPartitions;
    for (std::int32_t block = last; block >= 0; --block) {
      if (blocks != nullptr && !blocks->contains(block)) continue;
      const std::int32_t first = block * kSubscriptionBlockPartitions;
      SubscriptionStart start;
      if (blocks != nullptr) {
        start = static_cast<const SubscriptionStart&>(blocks->at(block));
      } else if (topic != nullptr) {
        start.topic_id = topic->id;
        start.ends.assign(static_cast<std::size_t>(std::min(count - first, kSubscriptionBlockPartitions)),
                          SubscriptionStart::kUnknownEnd);
      }
      const bool has_changed = fill_ends(watermarks, topic, first, start);
      if (blocks != nullptr && !has_changed) continue;
      const GroupRecord written = record_of_subscription_start({group, name, block}, start);
      if (!log_.try_append({&written, 1})) return;
    }
  }

  /// Returns whether it has replaced an unknown end.
  static bool fill_ends(const HighWatermarks& watermarks, const TopicImage* topic, std::int32_t first,
                        SubscriptionStart& start) {
    const bool is_deleted = topic == nullptr || topic->id != start.topic_id;
    bool has_changed = false;
    std::int32_t index = first;
    for (std::int64_t& end : start.ends) {
      const std::optional<std::int64_t> found = is_deleted ? 0 : watermarks.find(*topic, index++);
      if (end != SubscriptionStart::kUnknownEnd || !found) continue;
      end = *found;
      has_changed = true;
    }
    return has_changed;
  }

  const Node& node_;
  GroupLog& log_;
  Pacer pacer_;
  std::vector<std::pair<std::string, std::string>> wanted_;  // groups and topics
  std::set<std::string> unfinished_;
};

}  // namespace

boost::asio::awaitable<void> record_subscription_starts(const Node& node) {
  std::map<std::int32_t, std::set<std::string>> unfinished;  // by the index of the log
  protocol::Instant retry_at{};
  while (!node.lane.failed()) {
    co_await node.groups.groups_changed().wait(unfinished.empty() ? Trigger::Duration::max()
                                                                  : retry_at - node.clock.now());
    std::map<std::int32_t, std::set<std::string>> retried;
    if (node.clock.now() >= retry_at) {
      retried.swap(unfinished);
      retry_at = node.clock.now() + kSubscriptionStartRetry;
    }
    const auto logs = node.groups.logs();
    for (const auto& group_log : logs) {
      std::set<std::string> groups = std::exchange(group_log->changed_groups(), {});
      if (const auto found = retried.find(group_log->index()); found != retried.end()) groups.merge(found->second);
      if (groups.empty() || !group_log->is_loaded()) continue;  // the end of a load lists all groups
      if (group_log->is_available() && all_brokers_support(*node.metadata.image(), FeatureLevel::kManyTopics)) {
        SubscriptionRecorder recorder(node, *group_log);
        groups = co_await recorder.run(std::move(groups));
      } else {
        std::erase_if(groups, [&](const std::string& group) { return !group_log->machine().groups().exists(group); });
      }
      if (!groups.empty()) unfinished[group_log->index()].merge(groups);
    }
  }
}

}  // namespace braid::broker
