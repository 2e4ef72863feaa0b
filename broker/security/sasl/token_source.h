#pragma once

#include <memory>
#include <string>

#include "broker/runtime/backoff.h"
#include "broker/runtime/published.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/oauth_endpoint.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The bearer token with which a client logs in: read from a file, or obtained with the client credentials grant.
class BearerTokenSource {
 public:
  /// Reads `sasl.oauthbearer.*` and a token file. The first refresh() obtains a token from a server.
  static Outcome<std::shared_ptr<BearerTokenSource>> load(const SecurityConfig& config, const JaasOptions& options,
                                                          const protocol::Clock& clock);
  BearerTokenSource(OAuthEndpoint endpoint, std::string client_credentials, std::string form);

  /// Any thread. Empty until one has been obtained.
  std::shared_ptr<const std::string> token() const { return token_.load(); }

  /// Obtains a new token once half of the current one's lifetime has passed, and returns whether it changed. Blocks;
  /// one thread at a time.
  Outcome<bool> refresh(const protocol::Clock& clock);

 private:
  const OAuthEndpoint endpoint_;
  const std::string client_credentials_;
  const std::string form_;
  Published<std::string> token_;
  Backoff backoff_{kCredentialCheckInterval, kOAuthRetryInterval};
  protocol::Instant refresh_at_{};
};

}  // namespace braid::broker
