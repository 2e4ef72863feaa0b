// AlterConfigs, key 33, versions 0-2: what is sent becomes the whole of what a resource says itself; what is not sent
// goes.
//
// - Topics; groups and client metrics, whether there is one or not; this broker by its id, all brokers by an empty
//   name. Of a broker only what it can take while it runs, else INVALID_REQUEST.
// - Each resource for itself: UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG for an unknown key or a value that is not
//   allowed, INVALID_REQUEST for a null value, a key or a resource twice. One with an error changes nothing.
// - In force at once, answered when it is durable. validate_only checks everything and changes nothing.
// - All other types: INVALID_REQUEST.
// - 2 is flexible.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/configs/alter_configs_run.h"
#include "broker/api/later.h"
#include "protocol/messages/33_alter_configs.h"

namespace braid::broker {
namespace {

using protocol::AlterConfigsRequest;
using protocol::AlterConfigsResponse;

namespace alter_configs_api {

std::vector<ConfigWish> wishes_of(const AlterConfigsRequest& request) {
  std::vector<ConfigWish> wishes;
  for (const auto& resource : request.resources) {
    ConfigWish& wish = wishes.emplace_back();
    wish.type = static_cast<ConfigResource>(resource.resource_type);
    wish.name = resource.resource_name;
    wish.replaces = true;
    for (const auto& config : resource.configs)
      wish.changes.push_back({config.name, ConfigOperation::kSet, config.value});
  }
  return wishes;
}

}  // namespace alter_configs_api
}  // namespace

protocol::Result<Answer> answer_alter_configs(RequestContext& context) {
  return answer_later<AlterConfigsRequest>(
      context, alter_configs_run<AlterConfigsRequest, AlterConfigsResponse, alter_configs_api::wishes_of>);
}

}  // namespace braid::broker
