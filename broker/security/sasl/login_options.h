#pragma once

#include <string_view>

#include "broker/security/sasl/jaas.h"
#include "broker/security/sasl/mechanism.h"
#include "broker/transport/security_config.h"

namespace braid::broker {

/// The JAAS options of a mechanism: from `sasl.jaas.config` with its listener and mechanism prefix, else from the JAAS
/// file's section for `listener`, else from `sasl.jaas.config` with a shorter prefix or none. A client passes no
/// listener, and its `sasl.jaas.config` always wins. Empty if none has any. Fails if the configuration names a login
/// module or handler class that is not Kafka's own, because its checks would not run.
Outcome<JaasOptions> load_login_options(const SecurityConfig& config, SaslMechanism mechanism,
                                        std::string_view listener);

/// Empty if the option is missing.
std::string_view jaas_option(const JaasOptions& options, std::string_view name);

}  // namespace braid::broker
