// ListConfigResources, key 74, versions 0-1: what has a configuration.
//
// - By type: topics, this broker, its loggers; groups and client metrics that say something themselves. No type: all of
//   these. Another type: UNSUPPORTED_VERSION for the whole.
// - 0 was ListClientMetricsResources: client metrics alone; 1 the types.
#include "broker/api/handlers.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <vector>

#include "broker/api/broker_address.h"
#include "broker/api/node.h"
#include "broker/metadata/config_resource.h"
#include "protocol/messages/74_list_config_resources.h"

namespace braid::broker {
namespace {

using protocol::ListConfigResourcesRequest;
using protocol::ListConfigResourcesResponse;

namespace list_config_resources_api {

using Told = ListConfigResourcesResponse::ConfigResource;

constexpr std::array kAllTypes = {
    static_cast<std::int8_t>(ConfigResource::kTopic), static_cast<std::int8_t>(ConfigResource::kBroker),
    static_cast<std::int8_t>(ConfigResource::kBrokerLogger), static_cast<std::int8_t>(ConfigResource::kClientMetrics),
    static_cast<std::int8_t>(ConfigResource::kGroup)};

std::vector<std::int8_t> wanted_types(const ListConfigResourcesRequest& request, std::int16_t version) {
  if (version == 0) return {static_cast<std::int8_t>(ConfigResource::kClientMetrics)};
  if (request.resource_types.empty()) return {kAllTypes.begin(), kAllTypes.end()};
  std::vector<std::int8_t> types(request.resource_types.begin(), request.resource_types.end());
  std::ranges::sort(types);
  types.erase(std::ranges::unique(types).begin(), types.end());
  return types;
}

void add(std::int8_t type, const MetadataImage& image, const std::vector<std::string>& brokers,
         std::vector<Told>& all) {
  switch (static_cast<ConfigResource>(type)) {
    case ConfigResource::kTopic:
      for (const auto& topic : image.by_name) all.push_back({topic->name, type});
      break;
    case ConfigResource::kBroker:
    case ConfigResource::kBrokerLogger:
      for (const std::string& broker : brokers) all.push_back({broker, type});
      break;
    case ConfigResource::kClientMetrics:
    case ConfigResource::kGroup:
      for (const auto& resource : image.resources)
        if (static_cast<std::int8_t>(resource->type) == type) all.push_back({resource->name, type});
      break;
  }
}

}  // namespace list_config_resources_api
}  // namespace

protocol::Result<Answer> answer_list_config_resources(RequestContext& context) {
  ListConfigResourcesRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  const auto image = context.node.metadata.image();
  std::vector<std::string> brokers;
  for (const BrokerAddress& broker : broker_addresses(context.node.facts, *image, context.client.listener))
    brokers.push_back(std::to_string(broker.id.value));
  ListConfigResourcesResponse response;
  if (!context.client.permissions.authorize(AclOperation::kDescribeConfigs, kClusterResource)) {
    response.error_code = protocol::ErrorCode::kClusterAuthorizationFailed;
    return Answer(make_reply(context.head, response));
  }
  std::vector<list_config_resources_api::Told> all;
  for (const std::int8_t type : list_config_resources_api::wanted_types(request, context.version())) {
    if (std::ranges::find(list_config_resources_api::kAllTypes, type) == list_config_resources_api::kAllTypes.end())
      response.error_code = protocol::ErrorCode::kUnsupportedVersion;
    list_config_resources_api::add(type, *image, brokers, all);
  }
  if (response.error_code == protocol::ErrorCode::kNone) response.config_resources = all;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
