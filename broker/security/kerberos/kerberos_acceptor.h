#pragma once

#include <string>
#include <string_view>

#include "broker/security/kerberos/gss_context.h"
#include "broker/security/kerberos/name_rules.h"

namespace braid::broker {

/// What a listener needs to turn a client's ticket into a user name. Immutable.
struct KerberosAcceptor {
  struct Login {
    std::string user;
    std::string reply;  // see GssContext::Accepted
  };

  ServiceKeys keys;
  KerberosNameRules rules;

  /// The realm of the rule DEFAULT: that of krb5.conf, or else that of the broker's own `principal`. Reads files.
  static Outcome<std::string> default_realm(std::string_view principal);

  /// Establishes `context` from the client's first token. Reads files.
  Outcome<Login> accept(GssContext& context, std::string_view token) const;
};

}  // namespace braid::broker
