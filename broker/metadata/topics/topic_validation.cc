#include "broker/metadata/topics/topic_validation.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/logging/log.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/topics/schedule_rules.h"
#include "broker/metadata/topics/tiering_rules.h"
#include "broker/metadata/topics/topic_message.h"
#include "broker/metadata/topics/view_rules.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

bool has_kind_conflict(const TopicDefinition& topic, const TopicKindConflict& conflict) {
  return is_of_kind(topic, conflict.one) && is_of_kind(topic, conflict.other);
}

std::optional<std::string_view> own_cleanup_policy(const TopicDefinition& topic) {
  const auto found = topic.configs.find("cleanup.policy");
  if (found == topic.configs.end()) return std::nullopt;
  return found->second;
}

std::optional<std::string> new_kind_conflict(const std::optional<TopicDefinition>& before,
                                             const TopicDefinition& after) {
  for (const TopicKindConflict& conflict : topic_kind_conflicts()) {
    if (!has_kind_conflict(after, conflict)) continue;
    // A tiered topic keeps its records under its own `compact`, but deletes them under an inherited one.
    const bool is_unchanged =
        before && has_kind_conflict(*before, conflict) && own_cleanup_policy(*before) == own_cleanup_policy(after);
    if (!is_unchanged) return std::string(conflict.message);
  }
  return std::nullopt;
}

std::optional<TopicMessage> topic_definition_error(const MetadataImage& image,
                                                   const std::optional<TopicDefinition>& before,
                                                   const TopicDefinition& after) {
  if (before && before->configs == after.configs) {
    if (auto error = new_kind_conflict(before, after)) return error;
    return tiering_limits_error(*before) ? std::nullopt : tiering_limits_error(after);
  }
  if (auto error = configs_objection(ConfigResource::kTopic, after.name, after.configs, after.defaults))
    return std::move(error->message);
  if (auto error = feature_level_config_error(image, after.configs)) return error;
  if (auto error = new_kind_conflict(before, after)) return error;
  if (auto error = view_config_error(image, after.name, after.configs)) return error;
  if (auto error = tiering_config_error(image, after.name, after.configs)) return error;
  if (auto error = schedule_config_error(image, after.name, after.configs)) return error;
  return tiering_limits_error(after);
}

std::optional<TopicMessage> topic_partition_count_error(const MetadataImage& image, const TopicImage* before,
                                                        const TopicDefinition& after) {
  if (before != nullptr) {
    if (before->partition_count == after.partition_count) return std::nullopt;
    if (const auto& view = before->settings->view)
      return "A view has the partitions of its source. Add them to " + mention_topic(view->source) + ".";
    if (after.mirror != nullptr && after.mirror->is_read_only() &&
        !(after.mirror->follows_source() && after.partition_count == after.mirror->source_partitions))
      return read_only_mirror_message(after.name);
    if (is_internal_topic(after.name))  // the partition of a key depends on the count
      return "Cannot add partitions to an internal topic.";
  }
  return schedule_partitions_error(image, after.configs, after.partition_count);
}

bool can_define_topics(const MetadataRecord& record) {
  const auto type = static_cast<MetadataType>(protocol::Reader(record).i16());
  return type == MetadataType::kTopic || type == MetadataType::kTopicRemoved || type == MetadataType::kConfig ||
         type == MetadataType::kMirror;
}

/// Fails if a topic of `image` still depends on the removed one.
ApiError validate_topic_removal(const MetadataImage& image, std::string_view name) {
  auto error = blocked_by_views(views_of(image, name), name, "delete");
  if (!error) error = blocked_by_schedules(schedules_of(image, name), name);
  return error ? error->to_error(protocol::ErrorCode::kPolicyViolation) : ApiError{};
}

/// Whether the change only records that a schedule topic's target is gone from `after`.
bool only_loses_target(const TopicImage& previous, const TopicImage& topic, const MetadataImage& after) {
  const auto& schedule = previous.settings->schedule;
  if (!schedule || has_deleted_target(*schedule) || after.find(schedule->target) != nullptr) return false;
  OwnConfigs expected = previous.configs;
  expected["schedule.target"] = deleted_target_value(schedule->target);
  return topic.configs == expected && topic.partition_count == previous.partition_count;
}

ApiError validate_replayed_topic(const MetadataImage& before, const MetadataImage& after, const Config& defaults,
                                 const protocol::Uuid& id) {
  const TopicImage* const previous = before.find(id);
  const TopicImage* const topic = after.find(id);
  if (topic == nullptr) return previous == nullptr ? ApiError{} : validate_topic_removal(after, previous->name);
  if (previous != nullptr && only_loses_target(*previous, *topic, after)) return {};
  TopicDefinition definition = definition_of(*topic, topic->configs, defaults);
  // A view grows together with its source, whose growth is validated instead.
  if (previous != nullptr && topic->settings->view &&
      topic->partition_count == after.stored_topic(*topic).partition_count)
    definition.partition_count = previous->partition_count;
  const ApiError result = validate_topic(before, definition);
  if (result.ok()) return {};
  return ("Topic " + mention_topic(topic->name) + " would become invalid. " + TopicMessage(result))
      .to_error(result.error);
}

}  // namespace

ApiError validate_topic(const MetadataImage& image, const TopicDefinition& after) {
  const TopicImage* const existing = image.find(after.name);
  std::optional<TopicDefinition> before;
  if (existing != nullptr) before.emplace(definition_of(*existing, existing->configs, *image.broker));
  if (auto error = topic_definition_error(image, before, after))
    return error->to_error(protocol::ErrorCode::kInvalidConfig);
  if (auto error = topic_partition_count_error(image, existing, after))
    return error->to_error(protocol::ErrorCode::kInvalidPartitions);
  return {};
}

ApiError validate_topic_records(const MetadataState& state, std::span<const MetadataRecord> records) {
  if (std::ranges::none_of(records, can_define_topics)) return {};
  MetadataState next = state;
  next.take_changed_topics();  // those of earlier decisions in the same commit
  for (const MetadataRecord& record : records)
    if (can_define_topics(record)) protocol::check(next.replay(record).has_value(), "a new record can be replayed");
  const auto before = state.image();
  const auto after = next.image();
  const auto defaults = next.broker_config();
  std::set<protocol::Uuid> ids = next.take_changed_topics();
  // Only the rules of tiered topics depend on inherited values.
  if (!have_same_topic_defaults(*defaults, *before->broker))
    for (const auto& topic : after->tiered) ids.insert(topic->id);
  for (const protocol::Uuid& id : ids)
    if (ApiError result = validate_replayed_topic(*before, *after, *defaults, id); !result.ok()) return result;
  return {};
}

void warn_of_topic_conflicts(const MetadataImage& image) {
  for (const auto& topic : image.by_name) {
    if (const auto conflict = new_kind_conflict(std::nullopt, definition_of(*topic, topic->configs, *image.broker)))
      log(LogLevel::kWarning, "metadata", "a topic has conflicting settings",
          {{"topic", topic->name}, {"reason", *conflict}});
  }
}

}  // namespace braid::broker
