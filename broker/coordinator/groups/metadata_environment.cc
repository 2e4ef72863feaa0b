#include "broker/coordinator/groups/metadata_environment.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/config/config_key.h"
#include "broker/config/value.h"
#include "broker/coordinator/groups/limits.h"
#include "broker/metadata/features.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/security_image.h"

namespace braid::broker {
namespace {

std::optional<SubscribableTopic> subscribable(const MetadataImage& image, const TopicImage* topic) {
  if (topic == nullptr) return std::nullopt;
  const bool is_mirrored = is_read_only_mirror(image.stored_topic(*topic));
  return SubscribableTopic{topic->id, topic->name, topic->partition_count, is_mirrored,
                           is_mirrored && all_brokers_support(image, FeatureLevel::kScheduling)};
}

bool changes_partition_count(const TopicChange& topic) {
  return topic.before == nullptr || topic.after == nullptr ||
         topic.before->partition_count != topic.after->partition_count;
}

/// A new version makes every group evaluate its regular expressions again, so frequent changes that cannot
/// affect a group, such as elections and ISR changes, must not cause one.
bool affects_groups(const MetadataChange& change) {
  // Iterators of two indexes are equal only while they share their root, which any change copies.
  const bool configs_changed = change.before.resources.begin() != change.after.resources.begin();
  return configs_changed || change.before.security->acls != change.after.security->acls ||
         std::ranges::any_of(change.topics, changes_partition_count);
}

}  // namespace

void MetadataEnvironment::update(std::shared_ptr<const MetadataImage> latest, std::span<const TopicChange> topics) {
  if (image_ == nullptr || affects_groups({*image_, *latest, topics})) ++update_count_;
  if (image_ != nullptr && image_->security->acls != latest->security->acls) acl_version_ = version();
  image_ = std::move(latest);
  const std::int64_t current = version();
  for (const TopicChange& topic : topics) {
    if (!changes_partition_count(topic)) continue;
    changed_topics_.push_back({current, (topic.after != nullptr ? topic.after : topic.before)->name});
    if (changed_topics_.size() <= kRecentTopicChangesMax) continue;
    forgotten_version_ = changed_topics_.front().version;
    changed_topics_.pop_front();
  }
}

bool MetadataEnvironment::topics_may_have_changed(std::int64_t since,
                                                  const std::function<bool(std::string_view)>& is_relevant) const {
  if (since < forgotten_version_) return true;
  for (auto next = changed_topics_.rbegin(); next != changed_topics_.rend() && next->version > since; ++next)
    if (is_relevant(next->name)) return true;
  return false;
}

std::optional<std::vector<std::string>> MetadataEnvironment::only_topics_changed(std::int64_t since) const {
  if (since < std::max(forgotten_version_, acl_version_)) return std::nullopt;
  std::vector<std::string> names;
  std::int64_t unexplained = version();  // the highest version for which no topic has been found
  for (auto next = changed_topics_.rbegin(); next != changed_topics_.rend() && next->version > since; ++next) {
    if (next->version == unexplained) --unexplained;
    names.push_back(next->name);
  }
  return unexplained == since ? std::optional(std::move(names)) : std::nullopt;
}

std::optional<SubscribableTopic> MetadataEnvironment::find_topic(std::string_view name) const {
  return subscribable(*image_, image_->find(name));
}

std::optional<SubscribableTopic> MetadataEnvironment::find_topic(const protocol::Uuid& id) const {
  return subscribable(*image_, image_->find(id));
}

std::int64_t MetadataEnvironment::setting(std::string_view group_id, std::string_view key) const {
  const Config& broker = *image_->broker;
  const std::string name(key);
  std::int64_t value = broker.integer("group." + name);
  const OwnConfigs* const own = image_->own_configs(ConfigResource::kGroup, group_id);
  if (own == nullptr || !own->contains(name)) return value;
  value = parse_integer(trimmed(own->at(name))).value_or(value);
  // The group's own value was valid when it was set, but this broker may have narrower bounds.
  const std::size_t dot = name.find('.');
  const auto bound = [&](std::string_view which) {
    const std::string bound_key = "group." + name.substr(0, dot).append(which).append(name, dot);
    return find_config_key(bound_key) != nullptr ? broker.integer(bound_key) : value;
  };
  value = std::max(value, bound(".min"));
  return std::min(value, bound(".max"));
}

GroupTiming MetadataEnvironment::timing(std::string_view group_id, std::string_view protocol) const {
  const auto duration = [&](std::string_view name) {
    return std::chrono::milliseconds(setting(group_id, std::string(protocol).append(name)));
  };
  return {duration(".session.timeout.ms"), duration(".heartbeat.interval.ms"), duration(".assignment.interval.ms")};
}

}  // namespace braid::broker
