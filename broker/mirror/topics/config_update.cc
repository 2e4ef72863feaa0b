#include "broker/mirror/topics/config_update.h"

#include <string>
#include <utility>

#include "broker/metadata/topics/replica_assignment.h"
#include "broker/metadata/topics/topic_validation.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {

MirrorConfigUpdate decide_config_update(const MetadataImage& image, const TopicImage& topic,
                                        const client::TopicConfigs& source) {
  const auto with = [&](const OwnConfigs& configs) { return definition_of(topic, configs, *image.broker); };
  LocalTopicConfigs local{topic_config_defaults(*image.broker), topic.configs,
                          static_cast<std::int32_t>(replication_factor_of(image, topic))};
  // A tiered topic does not obey an inherited `compact`, so that default cannot stand in for the source's policy.
  if (topic.settings->tiering != nullptr && is_of_kind(with({}), TopicKind::kCompacted))
    local.defaults.erase("cleanup.policy");
  TopicConfigPlan plan = plan_topic_configs(source, local);
  const ApiError refusal = validate_topic(image, with(plan.configs));
  if (refusal.ok()) return {std::move(plan)};

  plan.configs = topic.configs;
  disable_topic_retention(plan.configs);
  const bool can_disable = validate_topic(image, with(plan.configs)).ok();
  if (!can_disable) plan.configs = topic.configs;
  const std::string message = "cannot apply the source's configuration: " + refusal.message +
                              " Records are still copied, and the copy " +
                              (can_disable ? "has unlimited retention" : "keeps its previous retention") +
                              ". Undo the change on the source, or delete the local topic to have it copied anew";
  return {std::move(plan), mirror_error(MirrorCause::kConfigRefused, message)};
}

}  // namespace braid::broker
