#include "broker/client/delegation_tokens.h"

#include <optional>
#include <string_view>

#include "broker/client/changes.h"
#include "protocol/messages/38_create_delegation_token.h"
#include "protocol/messages/39_renew_delegation_token.h"
#include "protocol/messages/40_expire_delegation_token.h"
#include "protocol/messages/41_describe_delegation_token.h"

namespace braid::client {
namespace {

/// The responses have no message of their own.
std::optional<std::string_view> explain_token_error(protocol::ErrorCode code) {
  using protocol::ErrorCode;
  if (code == ErrorCode::kDelegationTokenAuthDisabled) return "the broker has no delegation.token.secret.key";
  if (code == ErrorCode::kDelegationTokenRequestNotAllowed)
    return "log in with SASL or a client certificate, and not with a token";
  if (code == ErrorCode::kDelegationTokenAuthorizationFailed) return "this needs CreateTokens on the owner";
  if (code == ErrorCode::kDelegationTokenOwnerMismatch)
    return "only the owner and the renewers may do this, and a super user may expire a token";
  if (code == ErrorCode::kPolicyViolation) return "there are too many tokens or renewers; see the broker's log";
  if (code == ErrorCode::kUnsupportedVersion) return "some brokers have not been upgraded yet";
  return std::nullopt;
}

std::string principal_text(std::string_view type, std::string_view name) {
  return name.empty() ? std::string() : std::string(type).append(":").append(name);
}

template <class Response, class Request>
Outcome<Response> send_token_change(Cluster& cluster, const std::string& action, const Request& request,
                                    const Deadline& deadline) {
  return cluster.retry(deadline, [&] -> Outcome<Response> {
    TRY(const Response response, send_change<Response>(cluster, request, deadline));
    TRY_DO(require_changed(action, response.error_code, explain_token_error(response.error_code)));
    return response;
  });
}

}  // namespace

Outcome<IssuedToken> create_token(Cluster& cluster, const TokenOrder& order, const Deadline& deadline) {
  using Request = protocol::CreateDelegationTokenRequest;
  constexpr std::int16_t kOwnerVersionMin = 3;
  IssuedToken token;
  std::vector<Request::CreatableRenewers> renewers;
  for (const std::string& name : order.renewers) {
    renewers.push_back({"User", name});
    token.renewers.push_back(principal_text("User", name));
  }
  Request request{.renewers = renewers, .max_lifetime_ms = order.lifetime_ms};
  if (!order.owner.empty()) {
    TRY(const Connection* const controller, cluster.controller(deadline));
    if (!controller->serves(protocol::ApiKey::kCreateDelegationToken, kOwnerVersionMin))
      return Failure{"the broker cannot create a token for another owner"};
    request.owner_principal_type = "User";
    request.owner_principal_name = order.owner;
  }
  TRY(const auto response,
      send_token_change<protocol::CreateDelegationTokenResponse>(cluster, "create a token", request, deadline));
  token.id = response.token_id;
  token.hmac.assign(response.hmac.begin(), response.hmac.end());
  token.owner = principal_text(response.principal_type, response.principal_name);
  token.requester = principal_text(response.token_requester_principal_type, response.token_requester_principal_name);
  token.issue_ms = response.issue_timestamp_ms;
  token.expiry_ms = response.expiry_timestamp_ms;
  token.max_ms = response.max_timestamp_ms;
  return token;
}

Outcome<std::vector<IssuedToken>> describe_tokens_on(Connection& broker, const Deadline& deadline) {
  const protocol::DescribeDelegationTokenRequest request{.owners = std::nullopt};
  TRY(const auto response,
      broker.call<protocol::DescribeDelegationTokenResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error("describe the tokens", response.error_code, explain_token_error(response.error_code)));
  std::vector<IssuedToken> tokens;
  for (const auto& each : response.tokens) {
    tokens.push_back(
        {.id = std::string(each.token_id),
         .hmac = protocol::Bytes(each.hmac.begin(), each.hmac.end()),
         .owner = principal_text(each.principal_type, each.principal_name),
         .requester = principal_text(each.token_requester_principal_type, each.token_requester_principal_name),
         .issue_ms = each.issue_timestamp,
         .expiry_ms = each.expiry_timestamp,
         .max_ms = each.max_timestamp});
    for (const auto& renewer : each.renewers)
      tokens.back().renewers.push_back(principal_text(renewer.principal_type, renewer.principal_name));
  }
  return tokens;
}

Outcome<std::int64_t> renew_token(Cluster& cluster, const IssuedToken& token, std::int64_t period_ms,
                                  const Deadline& deadline) {
  const protocol::RenewDelegationTokenRequest request{.hmac = token.hmac, .renew_period_ms = period_ms};
  TRY(const auto response,
      send_token_change<protocol::RenewDelegationTokenResponse>(cluster, "renew token " + token.id, request, deadline));
  return response.expiry_timestamp_ms;
}

Outcome<std::int64_t> expire_token(Cluster& cluster, const IssuedToken& token, std::int64_t period_ms,
                                   const Deadline& deadline) {
  const protocol::ExpireDelegationTokenRequest request{.hmac = token.hmac, .expiry_time_period_ms = period_ms};
  TRY(const auto response, send_token_change<protocol::ExpireDelegationTokenResponse>(
                               cluster, "expire token " + token.id, request, deadline));
  return response.expiry_timestamp_ms;
}

}  // namespace braid::client
