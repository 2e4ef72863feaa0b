#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "protocol/base/bytes.h"

namespace braid::broker {

/// Numbered as in the Kafka protocol.
enum class ScramMechanism : std::int8_t { kSha256 = 1, kSha512 = 2 };

/// The range that Kafka accepts.
inline constexpr std::int32_t kScramIterationsMin = 4096;
inline constexpr std::int32_t kScramIterationsMax = 16'384;

/// What a server stores instead of a password (RFC 5802).
struct ScramCredential {
  protocol::Bytes salt = {};
  protocol::Bytes stored_key = {};
  protocol::Bytes server_key = {};
  std::int32_t iterations = 0;

  bool operator==(const ScramCredential&) const = default;
};

/// Finds a user's stored credential, or a decoy without keys for an unknown user. Called from any thread.
using ScramLookup = std::function<ScramCredential(std::string_view user, ScramMechanism mechanism)>;

ScramCredential scram_credential_from_salted(ScramMechanism mechanism, protocol::ByteView salted_password,
                                             protocol::ByteView salt, std::int32_t iterations);

/// PBKDF2, which takes milliseconds by design.
protocol::Bytes salt_password(ScramMechanism mechanism, std::string_view password, protocol::ByteView salt,
                              std::int32_t iterations);

}  // namespace braid::broker
