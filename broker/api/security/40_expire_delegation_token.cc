// ExpireDelegationToken, key 40, versions 1-2: always fails, because there are no tokens.
#include "broker/api/handlers.h"

#include "broker/api/security/token_request.h"
#include "protocol/messages/40_expire_delegation_token.h"

namespace braid::broker {

protocol::Result<Answer> answer_expire_delegation_token(RequestContext& context) {
  return reject_token_request<protocol::ExpireDelegationTokenRequest, protocol::ExpireDelegationTokenResponse>(context);
}

}  // namespace braid::broker
