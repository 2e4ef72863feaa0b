#include "broker/api/groups/streams_settings.h"

#include <algorithm>
#include <string>

#include "broker/config/value.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/metadata/features.h"

namespace braid::broker {

std::string_view why_no_streams_groups(const Node& node) {
  if (std::ranges::count(node.config.list("group.coordinator.rebalance.protocols"), "streams") == 0)
    return "group.coordinator.rebalance.protocols does not include streams.";
  if (finalized_level(*node.metadata.image(), KafkaFeature::kStreams) == 0)
    return "streams.version is 0: it was lowered, or a registered broker runs an earlier release.";
  return {};
}

StreamsGroupConfig streams_group_config(const Node& node, std::string_view group_id) {
  const MetadataEnvironment& environment = node.groups.environment();
  const auto image = environment.image();
  StreamsGroupConfig config;
  config.timing = environment.timing(group_id, name_of(GroupType::kStreams));
  config.initial_delay = std::chrono::milliseconds(environment.setting(group_id, "streams.initial.rebalance.delay.ms"));
  config.size_max = static_cast<std::size_t>(node.config.integer("group.streams.max.size"));
  config.assignment.standby_count =
      static_cast<std::int32_t>(std::min(environment.setting(group_id, "streams.num.standby.replicas"),
                                         node.config.integer("group.streams.max.standby.replicas")));

  const std::string tags_key = "streams.rack.aware.assignment.tags";
  const OwnConfigs& own = *image->own_configs(ConfigResource::kGroup, group_id);
  const auto tags = own.contains(tags_key) ? split_list(own.at(tags_key)) : node.config.list("group." + tags_key);
  config.assignment.rack_tags.assign(tags.begin(), tags.end());
  return config;
}

}  // namespace braid::broker
