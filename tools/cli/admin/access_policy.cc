#include "tools/cli/admin/access_policy.h"

#include <netdb.h>
#include <sys/socket.h>

#include <array>
#include <string_view>

#include "broker/client/configs.h"
#include "broker/config/value.h"
#include "broker/security/sasl/sasl_client.h"

namespace braid::broker {
namespace {

std::optional<std::string> caller_principal(const ClientSession& session) {
  const SaslClientCredentials* const login = session_login(session);
  // With a delegation token, the user name is the token's id and not its owner.
  if (login != nullptr && as_scram(login->mechanism) && !login->extensions.empty()) return std::nullopt;
  if (login != nullptr && !login->user.empty()) return "User:" + login->user;
  if (login == nullptr && session.options.servers.front().security.tls == nullptr) return "User:ANONYMOUS";
  return std::nullopt;
}

/// The address from which this machine reaches the broker. Empty if it is unknown.
std::string own_address(const client::Address& server, const client::Deadline& deadline) {
  const auto socket = client::connect_to(server, deadline);
  client::SocketAddress own{.size = sizeof(sockaddr_storage)};
  auto* const address = reinterpret_cast<sockaddr*>(&own.storage);
  std::array<char, NI_MAXHOST> text{};
  if (socket.has_error() || ::getsockname(socket->number(), address, &own.size) != 0 ||
      ::getnameinfo(address, own.size, text.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST) != 0)
    return {};
  return text.data();
}

/// Empty if the key is not set, and none if the broker hides its value.
std::optional<std::string> revealed_value(const client::ConfigValues& values, const std::string& key) {
  const auto found = values.find(key);
  if (found == values.end()) return std::string();
  return found->second.is_sensitive ? std::nullopt : std::optional(found->second.value.value_or(""));
}

std::set<std::string> split_super_users(std::string_view list) {
  std::set<std::string> principals;
  while (true) {
    const std::size_t end = list.find(';');
    principals.emplace(trimmed(list.substr(0, end)));
    if (end == std::string_view::npos) return principals;
    list.remove_prefix(end + 1);
  }
}

}  // namespace

const SaslClientCredentials* session_login(const ClientSession& session) {
  return session.options.servers.front().security.sasl.get();
}

AccessPolicy load_access_policy(ClientSession& session) {
  AccessPolicy policy{caller_principal(session)};
  const client::Deadline deadline = session.deadline().within(client::kRequestSecondsMax);
  const auto live = session.cluster.any_broker(deadline);
  if (live.has_error()) return policy;
  policy.host = own_address((*live)->address(), deadline);
  const std::string id = std::to_string(session.cluster.live_brokers().front());
  const auto values = client::describe_configs(session.cluster, client::ConfigResourceType::kBroker, id, deadline);
  if (values.has_error()) {
    // A super user is denied nothing, so the caller is none.
    if (values.error().code == protocol::ErrorCode::kClusterAuthorizationFailed) policy.super_users.emplace();
    return policy;
  }
  if (const auto list = revealed_value(*values, "super.users")) policy.super_users = split_super_users(*list);
  if (const auto open = revealed_value(*values, "allow.everyone.if.no.acl.found"))
    policy.is_open_without_acl = parse_boolean(*open).value_or(false);
  return policy;
}

}  // namespace braid::broker
