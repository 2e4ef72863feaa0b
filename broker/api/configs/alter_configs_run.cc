#include "broker/api/configs/alter_configs_run.h"

#include <string_view>
#include <utility>

#include "broker/api/configs/logger_configs.h"
#include "broker/api/configs/tls_reload.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {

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
  if (wish.type == ConfigResource::kBroker && !wish.name.empty()) {
    outcome = co_await take_tls_reloads(node, own);
    if (!outcome.ok()) co_return;
  }
  if (wish.type == ConfigResource::kBrokerLogger) {
    outcome = alter_loggers(wish, validate_only);
  } else if (validate_only) {
    outcome = node.configs.preview(own);
  } else {
    outcome = co_await node.configs.alter(std::move(own));
  }
}

}  // namespace braid::broker
