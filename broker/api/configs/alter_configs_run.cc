#include "broker/api/configs/alter_configs_run.h"

#include <string_view>
#include <utility>

#include "broker/api/configs/fault_configs.h"
#include "broker/api/configs/logger_configs.h"
#include "broker/api/configs/tls_reload.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {
namespace {

boost::asio::awaitable<ApiError> alter_resource_configs(Node& node, ConfigWish change, bool validate_only) {
  if (change.type == ConfigResource::kBroker && !change.name.empty()) {
    ApiError reloaded = co_await take_tls_reloads(node, change);
    if (!reloaded.ok()) co_return reloaded;
  }
  if (change.type == ConfigResource::kBrokerLogger) co_return alter_loggers(change, validate_only);
  if (validate_only) co_return node.configs.preview(change);
  co_return co_await node.configs.alter(std::move(change));
}

}  // namespace

std::vector<std::optional<ApiError>> wish_objections(const std::vector<ConfigWish>& wishes, std::int32_t node_id) {
  RequestMap<std::pair<ConfigResource, std::string_view>, int> times;
  for (const ConfigWish& wish : wishes) ++times[{wish.type, wish.name}];
  std::vector<std::optional<ApiError>> objections;
  objections.reserve(wishes.size());
  for (const ConfigWish& wish : wishes) {
    if (times[{wish.type, wish.name}] > 1) {
      objections.emplace_back(
          ApiError{protocol::ErrorCode::kInvalidRequest, "Each resource must appear at most once."});
    } else if (wish.type == ConfigResource::kTopic && wish.name.empty()) {
      objections.emplace_back(
          ApiError{protocol::ErrorCode::kInvalidRequest, "Default topic resources are not allowed."});
    } else {
      objections.push_back(resource_objection(wish.type, wish.name, node_id));
    }
  }
  return objections;
}

boost::asio::awaitable<void> grant(Node& node, const ConfigWish& wish, bool validate_only, ApiError& outcome) {
  ConfigWish own = wish;
  const std::vector<ConfigChange> faults = take_fault_changes(node.faults, own);
  outcome = check_fault_changes(node.faults, faults);
  if (outcome.ok() && (faults.empty() || !own.changes.empty()))
    outcome = co_await alter_resource_configs(node, std::move(own), validate_only);
  if (outcome.ok() && !validate_only) apply_fault_changes(node.faults, faults);
}

}  // namespace braid::broker
