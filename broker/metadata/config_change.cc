#include "broker/metadata/config_change.h"

#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/metadata/config_rules.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

std::string quoted(std::string_view key) { return "'" + excerpt(key) + "'"; }

std::optional<ApiError> form_objection(const std::vector<ConfigChange>& changes) {
  RequestSet<std::string_view> seen;
  for (const ConfigChange& change : changes) {
    if (!seen.insert(change.key).second)
      return ApiError{ErrorCode::kInvalidRequest, "Error due to duplicate config keys: " + quoted(change.key)};
    if (change.operation < ConfigOperation::kSet || change.operation > ConfigOperation::kSubtract)
      return ApiError{ErrorCode::kInvalidRequest, "Unknown operation on " + quoted(change.key)};
    if (change.operation != ConfigOperation::kDelete && !change.value)
      return ApiError{ErrorCode::kInvalidRequest, "Null value not supported for " + quoted(change.key)};
  }
  return std::nullopt;
}

/// The list with the change's items added or taken away.
std::string changed_list(std::string_view list, const ConfigChange& change) {
  std::vector<std::string_view> items = split_list(list);
  if (change.operation == ConfigOperation::kSubtract) {
    RequestMap<std::string_view, int> removals;  // each mention removes one occurrence
    for (const std::string_view item : split_list(*change.value)) ++removals[item];
    for (const std::string_view item : std::exchange(items, {}))
      if (removals[item]-- <= 0) items.push_back(item);
  } else {
    RequestSet<std::string_view> present(items.begin(), items.end());
    for (const std::string_view item : split_list(*change.value))
      if (present.insert(item).second) items.push_back(item);
    if (trimmed(*change.value).empty()) items.emplace_back();  // an empty item, as in Kafka, which most lists refuse
  }
  return join_list(items);
}

/// An objection: the key is no list, or the resource is none whose lists Kafka takes apart.
std::optional<ApiError> change_list(ConfigResource type, const ConfigChange& change, const Config& broker,
                                    OwnConfigs& configs) {
  const ResourceKey* const known = find_resource_key(type, change.key);
  const bool has_lists = type != ConfigResource::kClientMetrics && type != ConfigResource::kGroup;
  if (known == nullptr || known->key.type != ConfigType::kList || !has_lists)
    return ApiError{ErrorCode::kInvalidConfig,
                    "Cannot append to or subtract from " + quoted(change.key) + ": it is not a list."};
  const std::string before = value_in_force(*known, configs, broker).value_or("");
  configs.insert_or_assign(std::string(change.key), changed_list(before, change));
  return std::nullopt;
}

/// A broker's key that another release has stored and this one ignores must not block changes of other keys.
OwnConfigs configs_to_validate(const ConfigWish& wish, OwnConfigs configs) {
  if (wish.type != ConfigResource::kBroker) return configs;
  std::erase_if(configs, [&](const auto& entry) {
    return !is_dynamic_broker_key(wish.name, entry.first) &&
           std::ranges::find(wish.changes, entry.first, &ConfigChange::key) == wish.changes.end();
  });
  return configs;
}

}  // namespace

ChangedConfigs changed_configs(const ConfigWish& wish, const OwnConfigs& own, const Config& broker) {
  if (auto no = form_objection(wish.changes)) return {{}, *std::move(no)};
  ChangedConfigs changed;
  if (!wish.replaces) changed.configs = own;
  for (const ConfigChange& change : wish.changes) {
    switch (change.operation) {
      case ConfigOperation::kSet:
        changed.configs.insert_or_assign(std::string(change.key), std::string(trimmed(*change.value)));
        break;
      case ConfigOperation::kDelete:
        changed.configs.erase(std::string(change.key));
        break;
      case ConfigOperation::kAppend:
      case ConfigOperation::kSubtract:
        if (auto no = change_list(wish.type, change, broker, changed.configs)) return {{}, *std::move(no)};
        break;
    }
  }
  if (auto no = configs_objection(wish.type, wish.name, configs_to_validate(wish, changed.configs), broker))
    return {{}, *std::move(no)};
  return changed;
}

}  // namespace braid::broker
