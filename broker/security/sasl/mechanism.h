#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "broker/security/sasl/scram_credential.h"

namespace braid::broker {

enum class SaslMechanism { kPlain, kScramSha256, kScramSha512, kOAuthBearer, kGssapi };

inline constexpr std::array<std::string_view, 5> kSaslMechanismNames{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512",
                                                                     "OAUTHBEARER", "GSSAPI"};
inline constexpr std::string_view kSupportedSaslMechanisms =
    "the supported mechanisms are PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI";

inline std::string_view mechanism_name(SaslMechanism mechanism) {
  return kSaslMechanismNames[static_cast<std::size_t>(mechanism)];
}

inline std::optional<SaslMechanism> find_sasl_mechanism(std::string_view name) {
  for (std::size_t i = 0; i < kSaslMechanismNames.size(); ++i)
    if (kSaslMechanismNames[i] == name) return static_cast<SaslMechanism>(i);
  return std::nullopt;
}

inline std::optional<ScramMechanism> as_scram(SaslMechanism mechanism) {
  if (mechanism == SaslMechanism::kScramSha256) return ScramMechanism::kSha256;
  if (mechanism == SaslMechanism::kScramSha512) return ScramMechanism::kSha512;
  return std::nullopt;
}

}  // namespace braid::broker
