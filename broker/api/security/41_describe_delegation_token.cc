// DescribeDelegationToken, key 41, versions 1-3: always fails, because there are no tokens.
#include "broker/api/handlers.h"

#include "broker/api/security/token_request.h"
#include "protocol/messages/41_describe_delegation_token.h"

namespace braid::broker {

protocol::Result<Answer> answer_describe_delegation_token(RequestContext& context) {
  return reject_token_request<protocol::DescribeDelegationTokenRequest, protocol::DescribeDelegationTokenResponse>(
      context);
}

}  // namespace braid::broker
