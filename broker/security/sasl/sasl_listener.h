#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/security/sasl/mechanism.h"
#include "broker/security/sasl/token_login.h"
#include "broker/transport/security_config.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class JwtValidator;
struct KerberosAcceptor;

/// The SASL settings and credentials of one listener. Immutable while the broker serves.
struct SaslListener {
  /// The enabled mechanisms, each with its connections.max.reauth.ms. Zero is no limit.
  std::map<SaslMechanism, std::chrono::milliseconds> mechanisms = {};
  std::int32_t frame_bytes_max = 0;  // before authentication
  std::map<std::string, protocol::Bytes, std::less<>> plain_password_hashes = {};
  ScramLookup scram_lookup = {};  // set before the listener starts
  TokenLookup token_lookup = {};  // empty without delegation.token.secret.key
  std::shared_ptr<JwtValidator> jwt_validator = {};
  std::shared_ptr<const KerberosAcceptor> kerberos = {};

  /// Does the same work whether or not the user exists.
  bool has_plain_password(std::string_view user, std::string_view password) const;
};

/// `config` is the view of the listener called `name`.
Outcome<SaslListener> load_sasl_listener(const SecurityConfig& config, std::string_view name, protocol::Instant now);

}  // namespace braid::broker
