#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

// The configuration of a resource of any type. The enumerations use the numbers of the protocol.

enum class ConfigResourceType : std::int8_t {
  kTopic = 2,
  kBroker = 4,  // the name is a broker's id, or empty for the default of all brokers
  kBrokerLogger = 8,
  kClientMetrics = 16,
  kGroup = 32,
};

/// A broker may send values that this program does not know.
enum class ConfigOrigin : std::int8_t {
  kUnknown,
  kTopic,
  kBroker,
  kCluster,
  kStatic,
  kDefault,
  kBrokerLogger,
  kClientMetrics,
  kGroup,
};

struct ConfigValue {
  std::optional<std::string> value = {};  // none if it is null or sensitive
  ConfigOrigin origin = ConfigOrigin::kUnknown;
  bool is_sensitive = false;
  bool is_read_only = false;
};
using ConfigValues = std::map<std::string, ConfigValue>;

/// New values by key. None returns a key to its default.
using ConfigEdits = std::map<std::string, std::optional<std::string>>;

/// As in "topic orders", for messages.
std::string config_resource_text(ConfigResourceType type, std::string_view name);
/// The broker that alone can describe and change the resource. None if any can.
std::optional<std::int32_t> config_broker_of(ConfigResourceType type, std::string_view name);

/// One request for several resources. Returns the result of each, in order.
Outcome<std::vector<Outcome<ConfigValues>>> describe_configs_on(Connection& broker, ConfigResourceType type,
                                                                std::span<const std::string> names,
                                                                const Deadline& deadline);
/// Asks the right broker, and retries until the deadline.
Outcome<ConfigValues> describe_configs(Cluster& cluster, ConfigResourceType type, const std::string& name,
                                       const Deadline& deadline);

/// The names of the resources of a type, in one attempt. It needs Kafka 4.1, and DescribeConfigs on the cluster.
Outcome<std::vector<std::string>> list_config_resources_on(Connection& broker, ConfigResourceType type,
                                                           const Deadline& deadline);

/// Applies all edits or none, and retries as changes.h describes.
Outcome<> alter_configs(Cluster& cluster, ConfigResourceType type, const std::string& name, const ConfigEdits& edits,
                        bool validate_only, const Deadline& deadline);
/// The same edits for each of several resources, with one request. Only one of them may belong to a broker.
ResultsByName<> alter_configs(Cluster& cluster, ConfigResourceType type, Names names, const ConfigEdits& edits,
                              bool validate_only, const Deadline& deadline);

}  // namespace braid::client
