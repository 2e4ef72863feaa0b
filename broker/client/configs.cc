#include "broker/client/configs.h"

#include <fmt/core.h>

#include <utility>

#include "broker/client/changes.h"
#include "broker/config/value.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/44_incremental_alter_configs.h"
#include "protocol/messages/74_list_config_resources.h"

namespace braid::client {
namespace {

Outcome<ConfigValues> to_config_values(const std::string& resource,
                                       const protocol::DescribeConfigsResponse::DescribeConfigsResult& result) {
  if (result.error_code == protocol::ErrorCode::kUnknownTopicOrPartition)
    return Failure{resource + " does not exist", false, result.error_code};
  TRY_DO(require_no_error("describe the configuration of " + resource, result.error_code, result.error_message));
  ConfigValues values;
  for (const auto& config : result.configs)
    values[std::string(config.name)] = {std::optional<std::string>(config.value), ConfigOrigin{config.config_source},
                                        config.is_sensitive, config.read_only};
  return values;
}

}  // namespace

std::string config_resource_text(ConfigResourceType type, std::string_view name) {
  switch (type) {
    case ConfigResourceType::kTopic:
      return fmt::format("topic {}", name);
    case ConfigResourceType::kBroker:
      return name.empty() ? std::string("the cluster") : fmt::format("broker {}", name);
    case ConfigResourceType::kBrokerLogger:
      return fmt::format("the loggers of broker {}", name);
    case ConfigResourceType::kClientMetrics:
      return fmt::format("client metrics subscription {}", name);
    case ConfigResourceType::kGroup:
      return fmt::format("group {}", name);
  }
  return std::string(name);
}

std::optional<std::int32_t> config_broker_of(ConfigResourceType type, std::string_view name) {
  if (type != ConfigResourceType::kBroker && type != ConfigResourceType::kBrokerLogger) return std::nullopt;
  const std::int64_t id = braid::broker::parse_integer(name).value_or(-1);
  if (id < 0 || id > INT32_MAX) return std::nullopt;
  return static_cast<std::int32_t>(id);
}

Outcome<std::vector<Outcome<ConfigValues>>> describe_configs_on(Connection& broker, ConfigResourceType type,
                                                                std::span<const std::string> names,
                                                                const Deadline& deadline) {
  using Request = protocol::DescribeConfigsRequest;
  std::vector<Request::DescribeConfigsResource> resources;
  std::vector<Outcome<ConfigValues>> described;
  std::map<std::string_view, std::size_t> places;
  for (const std::string& name : names) {
    places[name] = resources.size();
    resources.push_back({static_cast<std::int8_t>(type), name, std::nullopt});
    described.emplace_back(Failure{"a DescribeConfigs response lacks " + config_resource_text(type, name)});
  }
  const Request request{.resources = resources};
  TRY(const auto response,
      broker.call<protocol::DescribeConfigsResponse>(request, deadline.within(kRequestSecondsMax)));
  for (const auto& result : response.results) {
    const auto place = places.find(result.resource_name);
    if (place == places.end()) return Failure{"a DescribeConfigs response has a resource that was not requested"};
    described[place->second] = to_config_values(config_resource_text(type, place->first), result);
  }
  return described;
}

Outcome<ConfigValues> describe_configs(Cluster& cluster, ConfigResourceType type, const std::string& name,
                                       const Deadline& deadline) {
  const std::optional<std::int32_t> id = config_broker_of(type, name);
  return cluster.retry(deadline, [&] -> Outcome<ConfigValues> {
    TRY(Connection* const live, cluster.any_broker(deadline));
    TRY(Connection* const owner, id ? cluster.broker(*id, deadline) : Outcome<Connection*>(live));
    TRY(auto described, describe_configs_on(*owner, type, {&name, 1}, deadline));
    return std::move(described.front());
  });
}

Outcome<std::vector<std::string>> list_config_resources_on(Connection& broker, ConfigResourceType type,
                                                           const Deadline& deadline) {
  const std::string action =
      type == ConfigResourceType::kGroup ? "list the configured groups" : "list the configured resources";
  if (!broker.serves(protocol::ApiKey::kListConfigResources, 1))
    return Failure{"cannot " + action + " before Kafka 4.1", false, protocol::ErrorCode::kUnsupportedVersion};
  const auto number = static_cast<std::int8_t>(type);
  const protocol::ListConfigResourcesRequest request{{&number, 1}};
  TRY(const auto response,
      broker.call<protocol::ListConfigResourcesResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error(action, response.error_code));
  std::vector<std::string> names;
  for (const auto& resource : response.config_resources)
    if (resource.resource_type == number) names.emplace_back(resource.resource_name);
  return names;
}

Outcome<> alter_configs(Cluster& cluster, ConfigResourceType type, const std::string& name, const ConfigEdits& edits,
                        bool validate_only, const Deadline& deadline) {
  return alter_configs(cluster, type, Names(&name, 1), edits, validate_only, deadline).at(name);
}

ResultsByName<> alter_configs(Cluster& cluster, ConfigResourceType type, Names names, const ConfigEdits& edits,
                              bool validate_only, const Deadline& deadline) {
  using Request = protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kSetOperation = 0;
  constexpr std::int8_t kDeleteOperation = 1;
  std::vector<Request::AlterableConfig> configs;
  configs.reserve(edits.size());
  for (const auto& [key, value] : edits)
    configs.push_back({key, value ? kSetOperation : kDeleteOperation, std::optional<std::string_view>(value)});
  return cluster.retry_each<void>(names, deadline, [&](Names left, ResultsByName<>& results) -> Outcome<> {
    std::vector<Request::AlterConfigsResource> resources;
    for (const std::string& name : left) resources.push_back({static_cast<std::int8_t>(type), name, configs});
    const Request request{.resources = resources, .validate_only = validate_only};
    const std::optional<std::int32_t> id = config_broker_of(type, left.front());
    TRY(Connection* const controller, cluster.controller(deadline));
    TRY(Connection* const owner, id ? cluster.broker(*id, deadline) : Outcome<Connection*>(controller));
    TRY(const auto response, send_change<protocol::IncrementalAlterConfigsResponse>(*owner, request, deadline));
    for (const auto& each : response.responses)
      results.emplace(each.resource_name,
                      require_changed("configure " + config_resource_text(type, each.resource_name), each));
    return {};
  });
}

}  // namespace braid::client
