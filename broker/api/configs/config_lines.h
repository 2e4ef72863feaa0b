#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"

namespace braid::broker {

/// Where a value comes from, by Kafka's numbers.
enum class ConfigSource : std::int8_t {
  kUnknown = 0,
  kTopic = 1,
  kDynamicBroker = 2,
  kDynamicDefaultBroker = 3,
  kStaticBroker = 4,
  kDefault = 5,
  kBrokerLogger = 6,
  kClientMetrics = 7,
  kGroup = 8,
};

/// One place that gives a key a value.
struct ConfigSynonym {
  std::string name;
  std::optional<std::string> value;  // none: null
  ConfigSource source = ConfigSource::kDefault;
};

/// One key of a resource as DescribeConfigs shows it.
struct ConfigLine {
  std::string name;
  const ConfigKey* key = nullptr;
  std::optional<std::string> value;  // none: null, or not to be shown
  ConfigSource source = ConfigSource::kDefault;
  bool read_only = false;
  std::vector<ConfigSynonym> synonyms;  // strongest first
};

/// The keys of a resource without its overrides, sorted by name. They depend on `name` only for brokers: every key for
/// this broker's id, and the cluster-wide dynamic defaults for an empty name.
std::vector<ConfigLine> base_lines(ConfigResource type, std::string_view name, const MetadataImage& image);
/// The keys that an existing resource overrides, sorted by name. Empty for brokers, whose base lines are complete.
std::vector<ConfigLine> override_lines(ConfigResource type, std::string_view name, const MetadataImage& image);
/// All keys of a topic with these values of its own, as CreateTopics tells it: values as they were typed, the source of
/// whichever key gave them, and no synonyms (Kafka's KafkaConfigSchema.resolveEffectiveTopicConfigs).
std::vector<ConfigLine> lines_of_new_topic(const OwnConfigs& own, const Config& broker);

/// What a key does and which values it takes, for a person.
std::string documentation_of(const ConfigKey& key);
/// A value's type by Kafka's numbers.
std::int8_t type_number(ConfigType type);

}  // namespace braid::broker
