#include "broker/security/delegation/delegation_token.h"

#include <memory>
#include <utility>

namespace braid::broker {

void DelegationTokens::put(DelegationToken token) {
  const auto shared = std::make_shared<const DelegationToken>(std::move(token));
  erase(shared->id);
  by_id_.put(shared);
  by_digest_.put(shared);
}

void DelegationTokens::erase(std::string_view id) {
  const DelegationToken* const token = find(id);
  if (token == nullptr) return;
  by_digest_.erase(token->verifiers.digest);
  by_id_.erase(id);
}

}  // namespace braid::broker
