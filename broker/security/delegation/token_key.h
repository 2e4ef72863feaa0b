#pragma once

#include <string>
#include <string_view>

#include "broker/security/delegation/delegation_token.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// The value of delegation.token.secret.key, and everything that is computed from it. Whatever gets stored has passed
/// through PBKDF2, so that a copy of the metadata makes guessing the secret no cheaper than guessing a SCRAM password.
/// Immutable; any thread.
class DelegationTokenKey {
 public:
  /// Takes milliseconds. The cluster's id is the salt.
  DelegationTokenKey(std::string_view secret, std::string_view cluster_id);

  /// Equal on the brokers of a cluster exactly if their secrets are. It may be stored and logged.
  const std::string& fingerprint() const { return fingerprint_; }
  bool has_issued(const DelegationToken& token) const { return token.verifiers.key_fingerprint == fingerprint_; }

  /// HMAC-SHA-512 of the id, as in Kafka. Its base64 form is the token's SCRAM password.
  protocol::Bytes hmac_of(std::string_view token_id) const;
  std::string digest_of(protocol::ByteView hmac) const;
  /// Takes milliseconds, so it must not run on an event loop.
  TokenVerifiers derive_verifiers(std::string_view token_id) const;

 private:
  const std::string secret_;
  const protocol::Bytes stretched_;
  const std::string fingerprint_;
};

}  // namespace braid::broker
