#pragma once

#include <string>
#include <vector>

#include "broker/security/sasl/jaas.h"
#include "broker/security/sasl/mechanism.h"
#include "broker/transport/security_config.h"

/// The JAAS options and `sasl.*` keys of a client. No message quotes the value of an option.
namespace braid::broker {

/// What the options add to the mechanism's first message, with its separators: each `extension_NAME` for OAUTHBEARER,
/// and `tokenauth` for SCRAM. Fails if the message cannot carry one.
Outcome<std::string> sasl_extensions_of(const JaasOptions& options, SaslMechanism mechanism);

/// A warning for each option, key behind `prefix` and Java class that a login with this mechanism ignores.
std::vector<std::string> ignored_sasl_settings(const Config& config, const std::string& prefix,
                                               const JaasOptions& options, SaslMechanism mechanism);

}  // namespace braid::broker
