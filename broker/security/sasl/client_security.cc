#include "broker/security/sasl/client_security.h"

#include <utility>

#include "broker/config/config.h"
#include "broker/config/excerpt.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/kerberos/kerberos_ticket.h"
#include "broker/security/sasl/jaas_file.h"
#include "broker/security/sasl/login_options.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/security/sasl/sasl_client_options.h"
#include "broker/transport/tls_context.h"

namespace braid::broker {
namespace {

/// Kerberos sites keep a client's options in the JVM's JAAS file, which KAFKA_OPTS names.
Outcome<JaasOptions> load_client_options(const Config& config, const SecurityConfig& keys, SaslMechanism mechanism) {
  const std::string file_key = "java.security.auth.login.config";
  TRY(JaasOptions options, load_login_options(keys, mechanism, ""));
  if (mechanism != SaslMechanism::kGssapi || !keys.text("sasl.jaas.config").empty()) return options;
  Config file;
  SystemProperties properties = jvm_system_properties();
  if (const ConfigEntry* const entry = config.find(file_key)) {
    file.set(*entry);
  } else {
    file.set({file_key, properties[file_key], ConfigOrigin::kEnvironment, "KAFKA_OPTS"});
  }
  return load_login_options(SecurityConfig(file), mechanism, "");
}

}  // namespace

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
  const auto mechanism = find_sasl_mechanism(name.empty() ? "GSSAPI" : name);
  if (!mechanism)
    return Failure{(mechanism_key + "=" + excerpt(name) + " is not supported; ").append(kSupportedSaslMechanisms)};
  const SecurityConfig keys(config, {prefix});
  TRY(const JaasOptions options, load_client_options(config, keys, *mechanism));
  if (name.empty() && options.empty()) {
    if (const auto ticket = KerberosTicket::from_cache("", ""); ticket.has_error())
      return Failure{"set " + mechanism_key +
                     ", or obtain a ticket for its default, GSSAPI: " + ticket.error().message};
  }
  const bool is_in_broker = !prefix.empty();
  TRY(auto credentials, load_sasl_credentials(keys, *mechanism, options, SystemClock(), is_in_broker));
  credentials->warnings = ignored_sasl_settings(config, prefix, options, *mechanism);
  security.sasl = std::move(credentials);
  return security;
}

}  // namespace braid::broker
