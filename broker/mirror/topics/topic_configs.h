#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/client/topics.h"
#include "broker/config/resource_key.h"

/// Decides the configuration of a mirrored topic. No I/O; any thread.
namespace braid::broker {

/// A setting that does not act on the copy as it does on the source.
struct TopicConfigDifference {
  std::string key;
  std::string source_value;
  std::optional<std::string> local_value;  // none if the key is unknown here, or has no value
  std::string reason;                      // a clause for people, without the key and the values

  bool operator==(const TopicConfigDifference&) const = default;
};

struct TopicConfigPlan {
  OwnConfigs configs = {};  // all that is set on the local topic
  std::vector<TopicConfigDifference> differences = {};
};

/// The local side of a mirrored topic.
struct LocalTopicConfigs {
  OwnConfigs defaults = {};             // by topic key, as topic_config_defaults() returns them
  OwnConfigs own = {};                  // what is set on the topic now; empty if it does not exist yet
  std::int32_t replication_factor = 0;  // 0 if it is unknown
};

/// The value of each topic key for a topic that sets none. For another process's broker, pass a Config with the values
/// that DescribeConfigs reports as set on it.
OwnConfigs topic_config_defaults(const Config& broker);

/// Gives the topic the values that are in force on the source, whether they are set on its topic or are its brokers'
/// defaults. A default is set on the local topic only if it differs from the local default. Keys that concern the
/// brokers of one cluster keep their local values. If the source's cleanup policy or retention cannot be copied,
/// retention is disabled.
TopicConfigPlan plan_topic_configs(const client::TopicConfigs& source, const LocalTopicConfigs& local);

/// Changes a topic's configuration so that no record expires by age or size.
void disable_topic_retention(OwnConfigs& configs);

}  // namespace braid::broker
