#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Unicode's full case mapping, as Java applies it for English. None if Java's result cannot be reproduced.
std::optional<std::string> change_case(const std::string& name, bool upper);

/// `ssl.principal.mapping.rules`: turns the subject of a client certificate into a user name. Immutable.
class PrincipalRules {
 public:
  /// Parses a comma-separated list of `RULE:pattern/replacement/[LU]` and `DEFAULT`.
  static Outcome<PrincipalRules> parse(std::string_view text);

  /// Applies the first rule whose pattern matches the whole subject. Returns nothing if there is none, or if
  /// Kafka's result for this subject cannot be reproduced.
  std::optional<std::string> user_name(const std::string& subject) const;
  bool empty() const { return rules_.empty(); }

 private:
  struct Rule;

  static Outcome<std::shared_ptr<const Rule>> take_rule(std::string_view& text);

  std::vector<std::shared_ptr<const Rule>> rules_;  // null is DEFAULT
};

}  // namespace braid::broker
