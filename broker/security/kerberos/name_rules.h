#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/outcome.h"

namespace braid::broker {

/// `sasl.kerberos.principal.to.local.rules`: turns a Kerberos principal into a user name. Immutable.
class KerberosNameRules {
 public:
  /// Each item is `DEFAULT` or `RULE:[COMPONENTS:FORMAT](PATTERN)s/FROM/TO/g/L`, in which all after the brackets is
  /// optional. It also fails for a rule that Kafka would reject only when it applies it.
  static Outcome<KerberosNameRules> parse(std::span<const std::string_view> items, std::string default_realm);

  /// Applies the first rule that matches. Returns Kafka's result or fails, but never returns another name.
  Outcome<std::string> user_name(std::string_view principal) const;

 private:
  struct Rule;

  std::vector<std::shared_ptr<const Rule>> rules_;  // null is DEFAULT
  std::string default_realm_;
};

}  // namespace braid::broker
