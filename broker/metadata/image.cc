#include "broker/metadata/image.h"

#include <algorithm>
#include <array>

#include "broker/cluster/model/cluster_image.h"

namespace braid::broker {
namespace {

constexpr std::size_t kTopicNameBytesMax = 249;  // Kafka's: with a partition's number it fits a file name

constexpr std::array<std::string_view, 4> kInternalTopics = {"__consumer_offsets", "__schedule_state",
                                                             "__share_group_state", "__transaction_state"};

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

}  // namespace

TopicsByBase::Key TopicsByBase::key(const TopicImage& topic) {
  const TopicSettings& settings = *topic.settings;
  if (settings.view) return {settings.view->source, topic.name};
  return {settings.schedule ? settings.schedule->target : std::string_view(), topic.name};
}

std::vector<MetadataImage::TopicPointer> MetadataImage::dependents_of(std::string_view name) const {
  std::vector<TopicPointer> found;
  for (auto next = by_base.from({name, {}}); next != by_base.end() && TopicsByBase::key(**next).first == name; ++next)
    found.push_back(*next);
  return found;
}

const OwnConfigs* MetadataImage::own_configs(ConfigResource type, std::string_view name) const {
  if (type == ConfigResource::kTopic) {
    const TopicImage* const topic = find(name);
    return topic == nullptr ? nullptr : &topic->configs;
  }
  static const OwnConfigs kNone;
  const auto& found = resources.find({type, name});
  return found == nullptr ? &kNone : &found->configs;
}

bool MetadataImage::clustered() const { return cluster->last_broker_epoch > 0; }

std::int32_t MetadataImage::leader(const TopicImage& topic, std::int32_t index) const {
  if (index < 0 || index >= topic.partition_count) return kNoBroker;
  if (!clustered()) return node_id;
  const PartitionState* const state = stored_topic(topic).partitions.find(index);
  return state == nullptr ? kNoBroker : state->leader;
}

bool MetadataImage::hosts(const TopicImage& topic, std::int32_t index, std::int32_t broker_id) const {
  if (topic.settings->view || index < 0 || index >= topic.partition_count) return false;
  const PartitionState* const state = topic.partitions.find(index);
  return state == nullptr ? broker_id == node_id : has_broker(state->replicas, broker_id);
}

bool TopicsByMetricName::less(Key a, Key b) {
  const auto shown = [](char c) { return c == '.' ? '_' : c; };
  return std::ranges::lexicographical_compare(a, b, {}, shown, shown);
}

bool is_internal_topic(std::string_view name) {
  return std::ranges::find(kInternalTopics, name) != kInternalTopics.end();
}

bool is_topic_name(std::string_view name) {
  return !name.empty() && name.size() <= kTopicNameBytesMax && name != "." && name != ".." &&
         std::ranges::all_of(name, is_name_character);
}

}  // namespace braid::broker
