#include "broker/client/group_configs.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "broker/client/configs.h"
#include "protocol/messages/32_describe_configs.h"

namespace braid::client {
namespace {

constexpr std::int8_t kGroupConfigResource = 32;
constexpr std::int8_t kDynamicGroupSource = 8;

Outcome<GroupConfigs> to_group_configs(const protocol::DescribeConfigsResponse::DescribeConfigsResult& result) {
  TRY_DO(require_no_error("describe the group's configuration", result.error_code));
  GroupConfigs configs;
  for (const auto& config : result.configs)
    if (config.config_source == kDynamicGroupSource && config.value) configs.emplace(config.name, *config.value);
  return configs;
}

}  // namespace

bool has_group_configs(const Connection& broker) {
  return broker.serves(protocol::ApiKey::kConsumerGroupDescribe, 1) ||
         broker.serves(protocol::ApiKey::kListConfigResources, 1);
}

Outcome<std::vector<std::string>> list_configured_groups_on(Connection& broker, const Deadline& deadline) {
  return list_config_resources_on(broker, ConfigResourceType::kGroup, deadline);
}

std::vector<Outcome<GroupConfigs>> describe_group_configs_on(Connection& broker, std::span<const std::string> ids,
                                                             const Deadline& deadline) {
  using Request = protocol::DescribeConfigsRequest;
  const Outcome<std::int16_t> version = broker.version_of(protocol::ApiKey::kDescribeConfigs);
  if (version.has_error()) return std::vector<Outcome<GroupConfigs>>(ids.size(), version.error());
  std::vector<PreparedRequest> requests;
  for (std::size_t first = 0; first < ids.size(); first += kGroupsPerRequest) {
    std::vector<Request::DescribeConfigsResource> resources;
    for (const std::string& id : ids.subspan(first, std::min(kGroupsPerRequest, ids.size() - first)))
      resources.push_back({kGroupConfigResource, id, std::nullopt});
    requests.push_back(prepare(Request{.resources = resources}, *version, broker.client_id()));
  }
  std::map<std::string, Outcome<GroupConfigs>> results;
  protocol::Arena arena;
  const auto take = [&](std::size_t /*index*/, ByteView frame) -> Outcome<> {
    arena.reset();
    TRY(const auto response, decode_response<protocol::DescribeConfigsResponse>(frame, *version, arena));
    for (const auto& result : response.results) results.emplace(result.resource_name, to_group_configs(result));
    return {};
  };
  const Outcome<> sent = broker.exchange_all(std::move(requests), take, deadline.within(kRequestSecondsMax));
  const Failure missing = sent.has_error() ? sent.error() : Failure{"a DescribeConfigs response lacks the group", true};
  std::vector<Outcome<GroupConfigs>> ordered;
  ordered.reserve(ids.size());
  for (const std::string& id : ids) ordered.push_back(results.try_emplace(id, missing).first->second);
  return ordered;
}

}  // namespace braid::client
