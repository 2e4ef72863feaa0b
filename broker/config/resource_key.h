#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "broker/config/config_key.h"

namespace braid::broker {

/// What has a configuration that clients can read and alter, by Kafka's numbers; a client may send others.
enum class ConfigResource : std::int8_t {
  kTopic = 2,
  kBroker = 4,
  kBrokerLogger = 8,
  kClientMetrics = 16,
  kGroup = 32,
};

/// A key of such a resource.
struct ResourceKey {
  ConfigKey key;
  /// The broker's keys that stand in where the resource has no value, the first that is given: "log.retention.ms >
  /// log.retention.minutes(x60000)"; empty: none.
  std::string_view synonyms;
};

/// The generated tables, sorted by name. Any thread.
std::span<const ResourceKey> topic_keys();
std::span<const ResourceKey> group_keys();
std::span<const ResourceKey> client_metrics_keys();
/// One of them, or a broker's keys; none for loggers and unknown types.
std::span<const ResourceKey> resource_keys(ConfigResource type);
/// Null when there is none of exactly this name.
const ResourceKey* find_resource_key(ConfigResource type, std::string_view name);

/// What a resource says itself, by key.
using OwnConfigs = std::map<std::string, std::string, std::less<>>;

/// One of a key's broker-side synonyms; its number is multiplied by `factor`.
struct BrokerSynonym {
  std::string_view key;
  std::int64_t factor = 1;
};
/// The next one, taken off `synonyms`; none at the end.
std::optional<BrokerSynonym> next_synonym(std::string_view& synonyms);

/// The resource's own value, else what the broker's configuration says for all of its kind, else the default; none:
/// null.
std::optional<std::string> value_in_force(const ResourceKey& key, const OwnConfigs& own, const Config& broker);

/// Whether every topic inherits the same values from both configurations.
bool have_same_topic_defaults(const Config& one, const Config& other);

}  // namespace braid::broker
