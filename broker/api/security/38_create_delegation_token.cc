// CreateDelegationToken, key 38, versions 1-3: always fails, with the first of these errors that applies.
//
// - DELEGATION_TOKEN_REQUEST_NOT_ALLOWED without authentication; DELEGATION_TOKEN_AUTHORIZATION_FAILED for another
//   owner (from 3 on) without CreateTokens on that user; INVALID_PRINCIPAL_TYPE for a renewer that is not a user;
//   DELEGATION_TOKEN_AUTH_DISABLED.
#include "broker/api/handlers.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/api/security/token_request.h"
#include "protocol/messages/38_create_delegation_token.h"

namespace braid::broker {

protocol::Result<Answer> answer_create_delegation_token(RequestContext& context) {
  using protocol::ErrorCode;
  protocol::CreateDelegationTokenRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));

  const std::string_view requester = context.client.principal;
  const std::size_t colon = requester.find(':');
  protocol::CreateDelegationTokenResponse response;
  response.principal_type = requester.substr(0, colon);
  response.principal_name = requester.substr(colon + 1);
  constexpr std::int16_t kNamesRequesterFrom = 3;
  if (context.version() >= kNamesRequesterFrom) {
    response.token_requester_principal_type = response.principal_type;
    response.token_requester_principal_name = response.principal_name;
  }
  if (const std::string_view name = request.owner_principal_name.value_or(""); !name.empty()) {
    response.principal_type = request.owner_principal_type.value_or("");
    response.principal_name = name;
  }
  const std::string owner = std::string(response.principal_type).append(":").append(response.principal_name);
  const auto is_user = [](const auto& renewer) { return renewer.principal_type == "User"; };

  response.error_code = token_request_error(context);
  if (response.error_code == ErrorCode::kDelegationTokenAuthDisabled) {
    if (owner != requester &&
        !context.client.permissions.authorize(AclOperation::kCreateTokens, {ResourceType::kUser, owner})) {
      response.error_code = ErrorCode::kDelegationTokenAuthorizationFailed;
    } else if (!std::ranges::all_of(request.renewers, is_user)) {
      response.error_code = ErrorCode::kInvalidPrincipalType;
    }
  }
  if (response.error_code != ErrorCode::kDelegationTokenAuthDisabled)
    response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = kNoTokenTimestamp;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
