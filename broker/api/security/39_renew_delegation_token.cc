// RenewDelegationToken, key 39, versions 1-2: moves a token's expiry, up to its maximum lifetime.
//
// - The request names the token by its HMAC. The period is at most delegation.token.expiry.time.ms, the default.
// - After the errors of token_request_error(): DELEGATION_TOKEN_NOT_FOUND, DELEGATION_TOKEN_EXPIRED, and
//   DELEGATION_TOKEN_OWNER_MISMATCH unless the client is the owner or a renewer.
#include "broker/api/handlers.h"

#include <memory>
#include <string>

#include "broker/api/security/token_request.h"
#include "protocol/messages/39_renew_delegation_token.h"

namespace braid::broker {
namespace {
namespace renew_token_api {

using Request = protocol::RenewDelegationTokenRequest;
using Response = protocol::RenewDelegationTokenResponse;

boost::asio::awaitable<void> renew(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  const std::string digest = token_key_of(node).digest_of(request->message.hmac);
  const TokenUpdate update{digest, request->client.principal, request->message.renew_period_ms};
  const DecideTokenChange decide = [&](const DelegationTokens& tokens, protocol::WallTime now) {
    return decide_token_renewal(tokens, token_settings(node.config), update, now);
  };
  const TokenChange change = co_await commit_token_change(node, request->client, request->head, decide);
  Response response;
  response.error_code = change.status.error;
  if (change.token) response.expiry_timestamp_ms = change.token->expiry_ms;
  request->reply(response);
}

}  // namespace renew_token_api
}  // namespace

protocol::Result<Answer> answer_renew_delegation_token(RequestContext& context) {
  return answer_token_request<renew_token_api::Request, renew_token_api::Response>(context, renew_token_api::renew);
}

}  // namespace braid::broker
