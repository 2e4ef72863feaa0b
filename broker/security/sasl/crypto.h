#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "broker/security/sasl/scram_credential.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

// The primitives of the SASL mechanisms, from OpenSSL. Any thread.

/// The size of the salts that the broker generates, which is that of Kafka's tools.
inline constexpr std::size_t kScramSaltBytes = 26;

protocol::Bytes scram_hash(ScramMechanism mechanism, protocol::ByteView data);
protocol::Bytes scram_hmac(ScramMechanism mechanism, protocol::ByteView key, std::string_view data);

/// XORs `bytes` with the client signature. That turns a client key into a proof, and a proof into the client key.
protocol::Bytes apply_client_signature(ScramMechanism mechanism, const ScramCredential& credential,
                                       std::string_view auth_message, protocol::Bytes bytes);

/// Takes the same time wherever two values of equal size differ.
bool equal_secrets(protocol::ByteView a, protocol::ByteView b);

/// Unpredictable printable text, for nonces and salts.
std::string random_nonce();

std::string sasl_base64(protocol::ByteView bytes);
std::optional<protocol::Bytes> from_sasl_base64(std::string_view text);
std::optional<protocol::Bytes> from_jwt_base64(std::string_view text);

}  // namespace braid::broker
