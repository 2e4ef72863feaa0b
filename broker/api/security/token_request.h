#pragma once

#include <cstdint>

#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/security/sasl/authentication.h"
#include "protocol/messages/error_code.h"

/// Braid issues no delegation tokens, and responds as Kafka does without delegation.token.secret.key.
namespace braid::broker {

inline constexpr std::int64_t kNoTokenTimestamp = -1;

/// DELEGATION_TOKEN_REQUEST_NOT_ALLOWED for a client that has not authenticated, else DELEGATION_TOKEN_AUTH_DISABLED.
inline protocol::ErrorCode token_request_error(const RequestContext& context) {
  const ListenerSecurity* const listener = context.node.authentication.find(context.client.listener);
  const bool authenticated = listener != nullptr && (listener->sasl || context.client.principal != "User:ANONYMOUS");
  return authenticated ? protocol::ErrorCode::kDelegationTokenAuthDisabled
                       : protocol::ErrorCode::kDelegationTokenRequestNotAllowed;
}

/// For the requests whose response carries only that error.
template <class Request, class Response>
protocol::Result<Answer> reject_token_request(RequestContext& context) {
  Request request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  Response response;
  response.error_code = token_request_error(context);
  if constexpr (requires { response.expiry_timestamp_ms; }) {
    if (response.error_code == protocol::ErrorCode::kDelegationTokenRequestNotAllowed)
      response.expiry_timestamp_ms = kNoTokenTimestamp;
  }
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
