#include "broker/security/delegation/token_key.h"

#include <cstddef>

#include "broker/security/sasl/crypto.h"
#include "protocol/base/hex.h"

namespace braid::broker {
namespace {

constexpr std::size_t kKeyFingerprintDigits = 16;

/// The id is random and unique, so it also serves as the salt.
ScramCredential token_credential(ScramMechanism mechanism, std::string_view token_id, std::string_view password) {
  const protocol::ByteView salt = protocol::as_bytes(token_id);
  const protocol::Bytes salted = salt_password(mechanism, password, salt, kScramIterationsMin);
  return scram_credential_from_salted(mechanism, salted, salt, kScramIterationsMin);
}

}  // namespace

DelegationTokenKey::DelegationTokenKey(std::string_view secret, std::string_view cluster_id)
    : secret_(secret),
      stretched_(salt_password(ScramMechanism::kSha512, secret, protocol::as_bytes(cluster_id), kScramIterationsMin)),
      fingerprint_(protocol::to_hex(scram_hash(ScramMechanism::kSha256, stretched_)).substr(0, kKeyFingerprintDigits)) {
}

protocol::Bytes DelegationTokenKey::hmac_of(std::string_view token_id) const {
  return scram_hmac(ScramMechanism::kSha512, protocol::as_bytes(secret_), token_id);
}

std::string DelegationTokenKey::digest_of(protocol::ByteView hmac) const {
  return std::string(protocol::as_text(scram_hmac(ScramMechanism::kSha256, stretched_, protocol::as_text(hmac))));
}

TokenVerifiers DelegationTokenKey::derive_verifiers(std::string_view token_id) const {
  const protocol::Bytes hmac = hmac_of(token_id);
  const std::string password = sasl_base64(hmac);
  return {.key_fingerprint = fingerprint_,
          .digest = digest_of(hmac),
          .sha256 = token_credential(ScramMechanism::kSha256, token_id, password),
          .sha512 = token_credential(ScramMechanism::kSha512, token_id, password)};
}

}  // namespace braid::broker
