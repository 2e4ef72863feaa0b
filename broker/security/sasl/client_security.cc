#include "broker/security/sasl/client_security.h"

#include <utility>

#include "broker/config/config.h"
#include "broker/config/excerpt.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/login_options.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/security/sasl/sasl_client_options.h"
#include "broker/transport/tls_context.h"

namespace braid::broker {

Outcome<ClientSecurity> load_client_security(const Config& config, const std::string& prefix) {
  ClientSecurity security;
  const std::string protocol_key = prefix + "security.protocol";
  if (!config.given(protocol_key)) return security;
  const auto chosen = find_security_protocol(upper_case(config.text(protocol_key)));
  if (!chosen) return Failure{protocol_key + " must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"};
  if (chosen->tls) {
    TRY(security.tls, load_client_tls(config, prefix));
  }
  if (!chosen->sasl) return security;
  const std::string mechanism_key = prefix + "sasl.mechanism";
  const std::string_view name = config.given(mechanism_key) ? config.text(mechanism_key) : "";
  const auto mechanism = find_sasl_mechanism(name);
  if (!mechanism) {
    std::string problem = name.empty() ? "set " + mechanism_key + ", because Kafka's default, GSSAPI,"
                                       : mechanism_key + "=" + excerpt(name);
    return Failure{problem.append(" is not supported; ").append(kSupportedSaslMechanisms)};
  }
  const SecurityConfig keys(config, {prefix});
  TRY(const JaasOptions options, load_login_options(keys, *mechanism, ""));
  TRY(auto credentials, load_sasl_credentials(keys, *mechanism, options, SystemClock()));
  credentials->warnings = ignored_sasl_settings(config, prefix, options, *mechanism);
  security.sasl = std::move(credentials);
  return security;
}

}  // namespace braid::broker
