#include "broker/coordinator/groups/metadata_environment.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/config/value.h"
#include "broker/metadata/security_image.h"

namespace braid::broker {
namespace {

std::optional<SubscribableTopic> subscribable(const TopicImage* topic) {
  if (topic == nullptr) return std::nullopt;
  return SubscribableTopic{topic->id, topic->name, topic->partition_count};
}

/// The group's own value was valid when it was set, but this broker may have narrower bounds.
std::chrono::milliseconds group_duration(const OwnConfigs* own, const Config& broker, const std::string& name) {
  std::int64_t value = broker.integer("group.consumer." + name);
  if (own != nullptr && own->contains("consumer." + name)) {
    value = parse_integer(trimmed(own->at("consumer." + name))).value_or(value);
    value = std::max(value, broker.integer("group.consumer.min." + name));
    value = std::min(value, broker.integer("group.consumer.max." + name));
  }
  return std::chrono::milliseconds(value);
}

/// A new version makes every group evaluate its regular expressions over all topics, so frequent changes that cannot
/// affect a group, such as elections and ISR changes, must not cause one.
bool affects_groups(const MetadataChange& change) {
  const auto changes_partition_count = [](const TopicChange& topic) {
    return topic.before == nullptr || topic.after == nullptr ||
           topic.before->partition_count != topic.after->partition_count;
  };
  // Iterators of two indexes are equal only while they share their root, which any change copies.
  const bool configs_changed = change.before.resources.begin() != change.after.resources.begin();
  return configs_changed || change.before.security->acls != change.after.security->acls ||
         std::ranges::any_of(change.topics, changes_partition_count);
}

}  // namespace

void MetadataEnvironment::update(std::shared_ptr<const MetadataImage> latest, std::span<const TopicChange> topics) {
  if (image_ == nullptr || affects_groups({*image_, *latest, topics})) ++update_count_;
  image_ = std::move(latest);
}

std::optional<SubscribableTopic> MetadataEnvironment::find_topic(std::string_view name) const {
  return subscribable(image_->find(name));
}

std::optional<SubscribableTopic> MetadataEnvironment::find_topic(const protocol::Uuid& id) const {
  return subscribable(image_->find(id));
}

ConsumerTiming MetadataEnvironment::timing(std::string_view group_id) const {
  const OwnConfigs* const own = image_->own_configs(ConfigResource::kGroup, group_id);
  return {group_duration(own, *image_->broker, "session.timeout.ms"),
          group_duration(own, *image_->broker, "heartbeat.interval.ms"),
          group_duration(own, *image_->broker, "assignment.interval.ms")};
}

}  // namespace braid::broker
