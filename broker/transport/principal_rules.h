#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/transport/problem.h"

namespace re2 {
class RE2;
}

namespace braid::broker {

/// `ssl.principal.mapping.rules`: turns the subject of a client certificate into a user name. Immutable.
class PrincipalRules {
 public:
  /// Parses a comma-separated list of `RULE:pattern/replacement/[LU]` and `DEFAULT`.
  static OrProblem<PrincipalRules> parse(std::string_view text);

  /// Applies the first rule whose pattern matches the whole subject. Returns nothing if there is none.
  std::optional<std::string> user_name(const std::string& subject) const;

 private:
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern = {};  // null: DEFAULT
    std::string rewrite = {};                      // in RE2's notation
    std::string letter_case = {};                  // "L", "U" or empty
  };

  static OrProblem<Rule> take_rule(std::string_view& text);

  std::vector<Rule> rules_;
};

}  // namespace braid::broker
