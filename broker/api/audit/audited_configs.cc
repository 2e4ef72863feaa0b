// The audit rules of AlterConfigs and IncrementalAlterConfigs.
#include "broker/api/audit/audited_configs.h"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <utility>

#include "broker/api/audit/results.h"
#include "broker/api/audited_exchange.h"
#include "broker/config/secret_keys.h"
#include "broker/metadata/config_change.h"
#include "broker/metadata/image.h"
#include "protocol/messages/33_alter_configs.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::broker {
namespace {
namespace audited_configs {

/// KEY=VALUE is sometimes sent as a key by mistake.
std::string shown_key(std::string_view key) {
  const std::size_t separator = key.find_first_of("=: ");
  return separator == std::string_view::npos ? std::string(key)
                                             : std::string(key.substr(0, separator + 1)).append(kHiddenConfigValue);
}

std::string_view section_of(ConfigOperation operation) {
  switch (operation) {
    case ConfigOperation::kSet:
      return "set";
    case ConfigOperation::kDelete:
      return "delete";
    case ConfigOperation::kAppend:
      return "append";
    case ConfigOperation::kSubtract:
      return "subtract";
  }
  return "unknown";
}

void add_deleted_key(AuditEntry& entry, std::string_view key) {
  boost::json::value& keys = entry.change["delete"];
  if (!keys.is_array()) keys.emplace_array();
  keys.get_array().emplace_back(shown_key(key));
  if (shown_key(key) != key) entry.status.message.clear();
}

void record(AuditedExchange& exchange, ConfigResource type, std::string_view name, AuditEntry entry) {
  if (type == ConfigResource::kTopic) return exchange.record(topic_resource(name), std::move(entry));
  if (type == ConfigResource::kGroup) return exchange.record(group_resource(name), std::move(entry));
  entry.resource = "Unknown:";
  if (type == ConfigResource::kBroker) entry.resource = name.empty() ? "Broker:<default>" : "Broker:";
  if (type == ConfigResource::kBrokerLogger) entry.resource = "BrokerLogger:";
  if (type == ConfigResource::kClientMetrics) entry.resource = "ClientMetrics:";
  entry.resource += name;
  exchange.record(std::move(entry));
}

/// `replaces` is set if the keys that the request does not name are deleted.
template <class Resource>
void add_changes(AuditEntry& entry, const Resource& resource, const OwnConfigs* before, bool replaces) {
  const auto type = ConfigResource{resource.resource_type};
  RequestSet<std::string_view> named;
  for (const auto& config : resource.configs) {
    named.insert(config.name);
    ConfigOperation operation = ConfigOperation::kSet;
    if constexpr (requires { config.config_operation; }) operation = ConfigOperation{config.config_operation};
    if (operation == ConfigOperation::kDelete) {
      add_deleted_key(entry, config.name);
    } else {
      add_audited_config(entry, section_of(operation), type, config.name, config.value);
    }
  }
  if (before == nullptr || !entry.is_change()) return;
  for (const auto& [key, value] : *before) {
    if (replaces && !named.contains(key)) add_deleted_key(entry, key);
    if (replaces || named.contains(key)) add_audited_config(entry, "previous", type, key, value);
  }
}

template <class Request, class Response>
void audit_changes(AuditedExchange& exchange, bool replaces) {
  const auto request = exchange.request<Request>();
  const auto results = exchange.response<Response>().responses;
  for (std::size_t i = 0; i < request.resources.size(); ++i) {
    const auto& resource = request.resources[i];
    const auto type = ConfigResource{resource.resource_type};
    AuditEntry entry{.status = exchange.status_of(result_at(results, i)), .validate_only = request.validate_only};
    add_changes(entry, resource, exchange.before().own_configs(type, resource.resource_name), replaces);
    record(exchange, type, resource.resource_name, std::move(entry));
  }
}

}  // namespace audited_configs
}  // namespace

void add_audited_config(AuditEntry& entry, std::string_view section, ConfigResource type, std::string_view key,
                        std::optional<std::string_view> value) {
  const std::string shown_key = audited_configs::shown_key(key);
  std::string shown(value ? shown_config_value(type, key, *value) : std::string_view());
  // A value that was not accepted may be a URL with credentials, or several joined settings that include a secret.
  if (!entry.status.ok() && shown.find_first_of("=@") != std::string::npos) shown = kHiddenConfigValue;
  if (shown_key != key || shown != value.value_or("")) entry.status.message.clear();

  boost::json::value& members = entry.change[section];
  if (!members.is_object()) members.emplace_object();
  members.get_object()[shown_key] = value ? boost::json::value(shown) : boost::json::value();
}

void audit_alter_configs(AuditedExchange& exchange) {
  audited_configs::audit_changes<protocol::AlterConfigsRequest, protocol::AlterConfigsResponse>(exchange, true);
}

void audit_incremental_alter_configs(AuditedExchange& exchange) {
  audited_configs::audit_changes<protocol::IncrementalAlterConfigsRequest, protocol::IncrementalAlterConfigsResponse>(
      exchange, false);
}

}  // namespace braid::broker
