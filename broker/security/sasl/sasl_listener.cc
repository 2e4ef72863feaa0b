#include "broker/security/sasl/sasl_listener.h"

#include <algorithm>
#include <utility>

#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/gssapi_settings.h"
#include "broker/security/sasl/jwt_validator.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/login_options.h"

namespace braid::broker {
namespace {

/// Comparing hashes hides the password's length.
protocol::Bytes plain_password_hash(std::string_view password) {
  return scram_hash(ScramMechanism::kSha256, protocol::as_bytes(password));
}

Outcome<> add_plain_users(const SecurityConfig& config, const JaasOptions& options, SaslListener& listener) {
  constexpr std::string_view kUserPrefix = "user_";
  for (const auto& [option, password] : options)
    if (option.starts_with(kUserPrefix) && !password.empty())
      listener.plain_password_hashes[option.substr(kUserPrefix.size())] = plain_password_hash(password);
  if (listener.plain_password_hashes.empty())
    return config.problem(
        "sasl.jaas.config",
        R"(PLAIN needs a PlainLoginModule with at least one option user_NAME="PASSWORD", here or in the JAAS file)");
  return {};
}

}  // namespace

bool SaslListener::has_plain_password(std::string_view user, std::string_view password) const {
  const protocol::Bytes given = plain_password_hash(password);
  const auto found = plain_password_hashes.find(user);
  const bool known = found != plain_password_hashes.end();
  return equal_secrets(given, known ? found->second : given) && known;
}

Outcome<SaslListener> load_sasl_listener(const SecurityConfig& config, std::string_view name, protocol::Instant now) {
  using std::chrono::milliseconds;
  constexpr std::string_view kMechanisms = "sasl.enabled.mechanisms";
  SaslListener listener;
  listener.frame_bytes_max = static_cast<std::int32_t>(config.integer("sasl.server.max.receive.size"));
  if (listener.frame_bytes_max < 1) return config.problem("sasl.server.max.receive.size", "must be at least 1");
  for (const std::string_view item : config.list(kMechanisms)) {
    const std::optional<SaslMechanism> mechanism = find_sasl_mechanism(item);
    if (!mechanism) return config.problem(kMechanisms, kSupportedSaslMechanisms);
    const SecurityConfig own = config.for_mechanism(item);
    TRY(const JaasOptions options, load_login_options(own, *mechanism, name));
    listener.mechanisms[*mechanism] =
        std::clamp(milliseconds(own.integer("connections.max.reauth.ms")), milliseconds(0), kSecurityDurationMax);
    if (*mechanism == SaslMechanism::kPlain) {
      TRY_DO(add_plain_users(own, options, listener));
    } else if (*mechanism == SaslMechanism::kOAuthBearer) {
      TRY(listener.jwt_validator, JwtValidator::load(own, options, now));
    } else if (*mechanism == SaslMechanism::kGssapi) {
      TRY(listener.kerberos, load_kerberos_acceptor(own, options));
    }
  }
  if (listener.mechanisms.empty()) return config.problem(kMechanisms, kSupportedSaslMechanisms);
  return listener;
}

}  // namespace braid::broker
