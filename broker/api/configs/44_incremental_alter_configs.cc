// IncrementalAlterConfigs, key 44, versions 0-1: single keys of a resource are set, deleted, appended to or subtracted
// from.
//
// - Topics; groups and client metrics, whether there is one or not; this broker by its id, all brokers by an empty
//   name. Of a broker only what it can take while it runs, else INVALID_REQUEST. Loggers: the level of the one that
//   there is, until the next start.
// - What is not named stays. Appending and subtracting is for lists, else INVALID_CONFIG; it begins with the value in
//   force; the result is stored as an override even if it equals that value.
// - Each resource for itself: UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG for an unknown key or a value that is not
//   allowed, INVALID_REQUEST for a null value, an unknown operation, a key or a resource twice. One with an error
//   changes nothing.
// - In force at once, answered when it is durable. validate_only checks everything and changes nothing.
// - A broker's keys fault.NAME inject faults, and stay in memory; see fault_configs.h.
// - All other types: INVALID_REQUEST.
// - 1 is flexible.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/configs/alter_configs_run.h"
#include "broker/api/later.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::broker {
namespace {

using protocol::IncrementalAlterConfigsRequest;
using protocol::IncrementalAlterConfigsResponse;

namespace incremental_alter_configs_api {

std::vector<ConfigWish> wishes_of(const IncrementalAlterConfigsRequest& request) {
  std::vector<ConfigWish> wishes;
  for (const auto& resource : request.resources) {
    ConfigWish& wish = wishes.emplace_back();
    wish.type = static_cast<ConfigResource>(resource.resource_type);
    wish.name = resource.resource_name;
    wish.replaces = false;
    for (const auto& config : resource.configs)
      wish.changes.push_back({config.name, static_cast<ConfigOperation>(config.config_operation), config.value});
  }
  return wishes;
}

}  // namespace incremental_alter_configs_api
}  // namespace

protocol::Result<Answer> answer_incremental_alter_configs(RequestContext& context) {
  return answer_later<IncrementalAlterConfigsRequest>(
      context, alter_configs_run<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
                                 incremental_alter_configs_api::wishes_of>);
}

}  // namespace braid::broker
