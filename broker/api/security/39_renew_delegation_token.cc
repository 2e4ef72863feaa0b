// RenewDelegationToken, key 39, versions 1-2: always fails, because there are no tokens.
#include "broker/api/handlers.h"

#include "broker/api/security/token_request.h"
#include "protocol/messages/39_renew_delegation_token.h"

namespace braid::broker {

protocol::Result<Answer> answer_renew_delegation_token(RequestContext& context) {
  return reject_token_request<protocol::RenewDelegationTokenRequest, protocol::RenewDelegationTokenResponse>(context);
}

}  // namespace braid::broker
