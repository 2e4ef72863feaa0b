#include "broker/metadata/topics/schedule_rules.h"

#include <algorithm>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/metadata/features.h"
#include "broker/metadata/topics/topic_kinds.h"

namespace braid::broker {
namespace {

constexpr std::string_view kDeletedTargetSuffix = " (deleted)";

std::optional<TopicMessage> schedule_target_error(const MetadataImage& image, const std::string& name) {
  const TopicImage* const target = image.find(name);
  const std::string subject = "The schedule.target topic '" + excerpt(name) + "'";
  if (target == nullptr) return subject + " does not exist. Create it first.";
  if (const auto error = topic_role_error(image, *target, TopicRole::kScheduleTarget)) return subject + " " + *error;
  return std::nullopt;
}

std::optional<TopicMessage> schedule_change_error(const std::optional<ScheduleSettings>& before,
                                                  const std::optional<ScheduleSettings>& after) {
  if (!before || !after || before->target != after->target)
    return "schedule.target can only be set when a topic is created, and cannot be changed or removed.";
  if (before->header != after->header || before->delay_ms != after->delay_ms ||
      before->delay_ms_min != after->delay_ms_min)
    return "schedule.header, schedule.delay.ms and schedule.min.delay.ms cannot be changed, because they decide when "
           "the waiting records are due. Create another schedule topic with the same target.";
  if (before->tombstones_cancel != after->tombstones_cancel)
    return "schedule.tombstones cannot be changed, because it decides which of the stored records are waiting. Create "
           "another schedule topic with the same target.";
  return std::nullopt;
}

}  // namespace

const TopicImage* schedule_target(const MetadataImage& image, const OwnConfigs& configs) {
  const auto found = configs.find("schedule.target");
  return found == configs.end() ? nullptr : image.find(trimmed(found->second));
}

std::optional<TopicMessage> schedule_config_error(const MetadataImage& image, std::string_view name,
                                                  const OwnConfigs& configs) {
  const TopicImage* const existing = image.find(name);
  const auto is_schedule_key = [](const auto& entry) { return entry.first.starts_with("schedule."); };
  if (std::ranges::none_of(configs, is_schedule_key) && (existing == nullptr || !existing->settings->schedule))
    return std::nullopt;
  const std::optional<ScheduleSettings> wanted = derive_topic_settings(configs, *image.broker)->schedule;
  if (existing != nullptr && (wanted || existing->settings->schedule)) {
    if (auto error = schedule_change_error(existing->settings->schedule, wanted)) return error;
  }
  if (!wanted) return "The other schedule.* keys require schedule.target.";
  if (std::max(wanted->delay_ms, wanted->delay_ms_min) > wanted->delay_ms_max)
    return "schedule.delay.ms and schedule.min.delay.ms must not exceed schedule.max.delay.ms, which is " +
           std::to_string(wanted->delay_ms_max) + ".";
  if (existing != nullptr) return std::nullopt;
  if (!all_brokers_support(image, FeatureLevel::kScheduling))
    return "Schedule topics need feature level 3 on every broker, because an older leader would neither deliver nor "
           "keep the waiting records. Finish the upgrade first.";
  return schedule_target_error(image, wanted->target);
}

std::optional<TopicMessage> schedule_partitions_error(const MetadataImage& image, const OwnConfigs& configs,
                                                      std::int64_t partition_count) {
  const TopicImage* const target = schedule_target(image, configs);
  if (target == nullptr || partition_count <= target->partition_count) return std::nullopt;
  return "A schedule topic cannot have more partitions than its target, and " + mention_topic(target->name) + " has " +
         std::to_string(target->partition_count) + ". Add partitions to the target first.";
}

std::vector<MetadataImage::TopicPointer> schedules_of(const MetadataImage& image, std::string_view target) {
  std::vector<MetadataImage::TopicPointer> schedules = image.dependents_of(target);
  std::erase_if(schedules, [](const auto& topic) { return !topic->settings->schedule; });
  return schedules;
}

std::optional<TopicMessage> blocked_by_schedules(std::span<const MetadataImage::TopicPointer> schedules,
                                                 std::string_view target) {
  if (schedules.empty()) return std::nullopt;
  return "Cannot delete topic '" + std::string(target) + "': it is the target of the schedule topic " +
         mention_topic(schedules.front()->name) + ". Delete its schedule topics first.";
}

std::string deleted_target_value(std::string_view target) { return std::string(target).append(kDeletedTargetSuffix); }

bool has_deleted_target(const ScheduleSettings& schedule) { return schedule.target.ends_with(kDeletedTargetSuffix); }

std::string_view schedule_target_name(const ScheduleSettings& schedule) {
  std::string_view name = schedule.target;
  if (has_deleted_target(schedule)) name.remove_suffix(kDeletedTargetSuffix.size());
  return name;
}

}  // namespace braid::broker
