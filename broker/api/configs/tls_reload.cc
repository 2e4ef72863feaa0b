#include "broker/api/configs/tls_reload.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/value.h"
#include "broker/security/sasl/authentication.h"
#include "broker/security/sasl/crypto.h"

namespace braid::broker {
namespace {

/// Null unless `name` is a TLS key with the prefix of a TLS listener.
const TlsContext* tls_configured_by(const Authentication& authentication, std::string_view name) {
  const ConfigKey* const key = find_setting(name).key;
  if (key == nullptr || !key->name.starts_with("ssl.")) return nullptr;
  for (const auto& [listener, security] : authentication.secured_listeners())
    if (equal_ignoring_case(name, std::string("listener.name.").append(listener).append(".").append(key->name)))
      return security.tls.get();
  return nullptr;
}

ApiError take_tls_keys(const Authentication& authentication, std::vector<ConfigChange>& changes,
                       std::set<const TlsContext*>& contexts) {
  std::vector<ConfigChange> others;
  for (const ConfigChange& each : changes) {
    const TlsContext* const tls = tls_configured_by(authentication, each.key);
    if (tls == nullptr || each.operation != ConfigOperation::kSet || !each.value) {
      others.push_back(each);
      continue;
    }
    const std::string_view current = tls->config().text(find_setting(each.key).key->name);
    if (!equal_secrets(protocol::as_bytes(trimmed(*each.value)), protocol::as_bytes(current)))
      return {protocol::ErrorCode::kInvalidRequest,
              std::string(each.key) + " cannot change while the broker runs. To renew a store, replace its file."};
    contexts.insert(tls);
  }
  changes = std::move(others);
  return {};
}

}  // namespace

boost::asio::awaitable<ApiError> take_tls_reloads(Node& node, ConfigWish& change) {
  std::set<const TlsContext*> contexts;
  ApiError error = take_tls_keys(node.authentication, change.changes, contexts);
  if (!error.ok() || contexts.empty()) co_return error;
  const auto load = [&] {
    for (const TlsContext* const tls : contexts)
      if (const auto loaded = TlsContext::load(tls->config(), tls->role()); loaded.has_error())
        error = {protocol::ErrorCode::kInvalidRequest, loaded.error().message};
  };
  co_await node.workers.finish(node.lane.loop(), load);
  co_return error;
}

}  // namespace braid::broker
