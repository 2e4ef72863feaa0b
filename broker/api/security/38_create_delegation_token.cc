// CreateDelegationToken, key 38, versions 1-3: issues a token, or fails with the first of these errors that applies.
//
// - DELEGATION_TOKEN_REQUEST_NOT_ALLOWED without authentication or after a login with a token;
//   DELEGATION_TOKEN_AUTHORIZATION_FAILED for another owner (from 3 on) without CreateTokens on that user;
//   INVALID_PRINCIPAL_TYPE for a renewer that is not a user; DELEGATION_TOKEN_AUTH_DISABLED without a secret key.
// - UNSUPPORTED_VERSION below feature level 3; INVALID_PRINCIPAL_TYPE for an owner that is not a user;
//   POLICY_VIOLATION for too many tokens or renewers.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "broker/api/security/token_request.h"
#include "broker/runtime/random_uuid.h"
#include "protocol/messages/38_create_delegation_token.h"

namespace braid::broker {
namespace {
namespace create_token_api {

using protocol::ErrorCode;
using Request = protocol::CreateDelegationTokenRequest;
using Response = protocol::CreateDelegationTokenResponse;

/// Names the owner and the requester, as every response does.
Response begin_response(const Request& request, std::string_view requester, std::int16_t version) {
  Response response;
  std::tie(response.principal_type, response.principal_name) = split_principal(requester);
  if (version >= kTokenRequesterVersionMin) {
    response.token_requester_principal_type = response.principal_type;
    response.token_requester_principal_name = response.principal_name;
  }
  if (const std::string_view name = request.owner_principal_name.value_or(""); !name.empty()) {
    response.principal_type = request.owner_principal_type.value_or("");
    response.principal_name = name;
  }
  return response;
}

ErrorCode admit(const RequestContext& context, const Request& request, const std::string& owner) {
  const ErrorCode error = token_request_error(context);
  if (error == ErrorCode::kDelegationTokenRequestNotAllowed) return error;
  if (owner != context.client.principal &&
      !context.client.permissions.authorize(AclOperation::kCreateTokens, {ResourceType::kUser, owner}))
    return ErrorCode::kDelegationTokenAuthorizationFailed;
  const auto is_user = [](const auto& renewer) { return renewer.principal_type == "User"; };
  return std::ranges::all_of(request.renewers, is_user) ? error : ErrorCode::kInvalidPrincipalType;
}

boost::asio::awaitable<void> create(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  const DelegationTokenKey& key = token_key_of(node);
  Response response = begin_response(request->message, request->client.principal, request->head.version);
  DelegationToken token;
  auto prepare = [&] {
    token.id = protocol::to_text(random_uuid());
    token.owner = join_principal(response.principal_type, response.principal_name);
    token.requester = request->client.principal;
    for (const auto& renewer : request->message.renewers)
      token.renewers.push_back(join_principal(renewer.principal_type, renewer.principal_name));
    token.verifiers = key.derive_verifiers(token.id);
  };
  co_await node.workers.finish(node.lane.loop(), prepare);

  const DecideTokenChange decide = [&](const DelegationTokens& tokens, protocol::WallTime now) {
    return decide_token_creation(tokens, token_settings(node.config), token, request->message.max_lifetime_ms, now);
  };
  const TokenChange change = co_await commit_token_change(node, request->client, request->head, decide);
  const protocol::Bytes hmac = key.hmac_of(token.id);
  response.error_code = change.status.error;
  if (change.token) {
    response.issue_timestamp_ms = change.token->issue_ms;
    response.expiry_timestamp_ms = change.token->expiry_ms;
    response.max_timestamp_ms = change.token->max_ms;
    response.token_id = token.id;
    response.hmac = hmac;
  }
  request->reply(response);
}

}  // namespace create_token_api
}  // namespace

protocol::Result<Answer> answer_create_delegation_token(RequestContext& context) {
  protocol::CreateDelegationTokenRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));

  auto response = create_token_api::begin_response(request, context.client.principal, context.version());
  response.error_code =
      create_token_api::admit(context, request, join_principal(response.principal_type, response.principal_name));
  if (response.error_code == protocol::ErrorCode::kNone)
    return answer_later<protocol::CreateDelegationTokenRequest>(context, create_token_api::create);
  if (response.error_code != protocol::ErrorCode::kDelegationTokenAuthDisabled)
    response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = kNoTokenTimestamp;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
