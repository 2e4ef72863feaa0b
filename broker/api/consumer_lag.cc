#include "broker/api/consumer_lag.h"

#include <algorithm>
#include <string_view>

#include "broker/coordinator/groups/group.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/groups/live_consumer_group.h"
#include "broker/coordinator/streams/streams_group.h"
#include "broker/share/state/share_state.h"

namespace braid::broker {
namespace {

std::optional<std::int64_t> lag_without_offset(const HighWatermarks& watermarks, const TopicImage& topic,
                                               std::int32_t index) {
  return watermarks.is_empty(topic, index) ? std::optional<std::int64_t>(0) : std::nullopt;
}

}  // namespace

std::optional<std::int64_t> committed_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                          const CommittedOffset* committed) {
  if (committed == nullptr || committed->offset < 0) return lag_without_offset(watermarks, topic, index);
  const std::optional<std::int64_t> end = watermarks.find(topic, index);
  if (!end || watermarks.is_beyond_end(topic, index, committed->offset, committed->commit_timestamp))
    return std::nullopt;
  return std::max<std::int64_t>(0, *end - committed->offset);
}

std::optional<std::int64_t> share_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                      const ShareState& state) {
  if (state.start_offset < 0) return lag_without_offset(watermarks, topic, index);
  const std::int64_t lag = state.lag(watermarks.find(topic, index).value_or(-1));
  if (lag < 0 || watermarks.is_beyond_end(topic, index, state.start_offset, INT64_MIN)) return std::nullopt;
  return lag;
}

const CommittedOffset* find_commit(const DurableGroups::Partitions& offsets, std::int32_t index) {
  const auto found = offsets.find(index);
  return found == offsets.end() ? nullptr : &found->second;
}

SubscribedTopics consumed_topics_of(const GroupMachine& machine, const std::string& group) {
  SubscribedTopics topics;
  if (const Group* const classic = machine.groups().find_as<Group>(group)) {
    topics = classic->subscribed_topics().value_or(SubscribedTopics());
  } else if (const ConsumerGroup* const consumer = machine.groups().find_as<LiveConsumerGroup>(group)) {
    topics = consumer->subscribed_topics();
  } else if (const StreamsGroup* const streams = machine.groups().find_as<StreamsGroup>(group)) {
    for (const std::string_view topic : streams->stored().topology.topics())
      if (streams->is_subscribed(topic)) topics.emplace(topic);
  }
  if (const DurableGroups::DurableGroup* const durable = machine.durable().find(group)) {
    for (const auto& entry : durable->offsets) topics.insert(topics.end(), entry.first);
  }
  return topics;
}

const DurableGroups::Partitions& committed_offsets_of(const GroupMachine& machine, const std::string& group,
                                                      const std::string& topic) {
  static const DurableGroups::Partitions kNoOffsets;
  const DurableGroups::DurableGroup* const durable = machine.durable().find(group);
  if (durable == nullptr) return kNoOffsets;
  const auto found = durable->offsets.find(topic);
  return found == durable->offsets.end() ? kNoOffsets : found->second;
}

}  // namespace braid::broker
