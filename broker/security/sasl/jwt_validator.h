#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/backoff.h"
#include "broker/runtime/published.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/oauth_endpoint.h"
#include "protocol/base/clock.h"

namespace braid::broker {

struct UnverifiedJwt;

struct ValidToken {
  std::string subject;
  std::chrono::milliseconds lifetime;  // from now; positive
};

/// Checks bearer tokens against the public keys of a JWKS, and against the expected issuer and audience.
class JwtValidator {
 public:
  /// Reads `sasl.oauthbearer.*` and a JWKS file. The first refresh() fetches one from a server.
  static Outcome<std::shared_ptr<JwtValidator>> load(const SecurityConfig& config, const JaasOptions& options,
                                                     protocol::Instant now);
  JwtValidator(const SecurityConfig& config, OAuthEndpoint endpoint);

  /// Any thread; does no I/O. A token with an unknown key id fails, and brings the next refresh forward.
  Outcome<ValidToken> validate(std::string_view token, protocol::WallTime now);

  /// Fetches the keys if that is due, and returns whether they changed. After a failure the previous keys stay in use.
  /// Blocks; one thread at a time.
  Outcome<bool> refresh(protocol::Instant now);

 private:
  struct KeySet;

  Outcome<bool> fetch_keys();
  Outcome<> verify_signature(std::string_view token, const UnverifiedJwt& jwt);
  bool has_expected_audience(const UnverifiedJwt& jwt) const;

  const OAuthEndpoint endpoint_;
  const std::string issuer_;     // empty: any
  const std::string audiences_;  // comma-separated; empty: any
  const std::string subject_claim_;
  const std::chrono::milliseconds clock_skew_;
  const std::chrono::milliseconds refresh_interval_;
  Published<KeySet> keys_;
  std::atomic<bool> wants_refresh_{false};
  Backoff backoff_{kCredentialCheckInterval, kOAuthRetryInterval};  // until the first fetch succeeds
  protocol::Instant refresh_at_{};
  protocol::Instant retry_allowed_at_{};
};

}  // namespace braid::broker
