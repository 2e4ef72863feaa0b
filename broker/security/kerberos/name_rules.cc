#include "broker/security/kerberos/name_rules.h"

#include <re2/re2.h>

#include <array>
#include <optional>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/java_regex.h"
#include "broker/config/value.h"
#include "broker/transport/principal_rules.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

/// The realm, followed by the one or two components. Empty if the principal has another form, or an escaped character,
/// which Java and MIT Kerberos print differently.
std::vector<std::string> split_kerberos_principal(std::string_view principal) {
  const std::size_t at = principal.find('@');
  if (at == std::string_view::npos || principal.find('\\') != std::string_view::npos || !protocol::is_utf8(principal))
    return {};
  const std::string_view name = principal.substr(0, at);
  const std::size_t slash = name.find('/');
  std::vector<std::string> parts{std::string(principal.substr(at + 1)), std::string(name.substr(0, slash))};
  if (slash != std::string_view::npos) parts.emplace_back(name.substr(slash + 1));
  for (const std::string& part : parts)
    if (part.find_first_of("/@") != std::string::npos) return {};
  return parts;
}

/// In a format, $0 is the realm and $N a component.
Outcome<JavaRegex::Replacement> parse_name_format(std::string_view format, std::int64_t components) {
  JavaRegex::Replacement pieces;
  while (true) {
    const std::size_t dollar = format.find('$');
    pieces.push_back({std::string(format.substr(0, dollar)), std::nullopt});
    if (dollar == std::string_view::npos) return pieces;
    format.remove_prefix(dollar + 1);
    const std::string_view digits = format.substr(0, format.find_first_not_of("0123456789"));
    const std::optional<std::int64_t> index = parse_integer(digits);
    if (!index || *index > components) return Failure{"each $ in the brackets must name the realm ($0) or a component"};
    pieces.back().group = static_cast<std::size_t>(*index);
    format.remove_prefix(digits.size());
  }
}

}  // namespace

struct KerberosNameRules::Rule {
  std::size_t components = 0;
  JavaRegex::Replacement format = {};
  std::optional<JavaRegex> filter = {};
  std::optional<JavaRegex> from = {};
  JavaRegex::Replacement to = {};
  bool replaces_all = false;
  std::string letter_case = {};  // "L", "U" or empty

  static Outcome<Rule> parse(std::string_view text) {
    static const RE2 kSyntax(R"(RULE:\[(\d{1,9}):([^\]]*)\](\([^)]*\))?(?:(s/[^/]*)/([^/]*)/(g?))?/?([LU]?))");
    Rule rule;
    std::array<std::string, 6> groups;
    auto& [count, layout, parenthesized, search, replacement, global] = groups;
    if (!RE2::FullMatch(re2::StringPiece(text.data(), text.size()), kSyntax, &count, &layout, &parenthesized, &search,
                        &replacement, &global, &rule.letter_case))
      return Failure{"it must be DEFAULT or RULE:[N:format](pattern)s/from/to/, with no ) in the pattern and no comma"};
    rule.components = static_cast<std::size_t>(*parse_integer(count));
    TRY(rule.format, parse_name_format(layout, *parse_integer(count)));
    rule.replaces_all = !global.empty();
    if (!parenthesized.empty()) {
      rule.filter.emplace(parenthesized.substr(1, parenthesized.size() - 2));
      if (!rule.filter->problem().empty()) return Failure{rule.filter->problem()};
    }
    if (search.empty()) return rule;
    rule.from.emplace(search.substr(2));
    if (!rule.from->problem().empty()) return Failure{rule.from->problem()};
    auto pieces = rule.from->parse_replacement(replacement);
    if (!pieces) return Failure{"each $ in a replacement must name a group of its pattern, or be written \\$"};
    rule.to = *std::move(pieces);
    return rule;
  }

  std::string formatted(const std::vector<std::string>& parts) const {
    std::string text;
    for (const JavaRegex::Piece& piece : format) text.append(piece.text).append(piece.group ? parts[*piece.group] : "");
    return text;
  }

  /// None if Java's result cannot be reproduced.
  std::optional<std::string> rewritten(const std::string& text) const {
    std::optional<std::string> name = text;
    // Java's search can begin between the two halves of a character above U+FFFF.
    const bool has_surrogates = text.find_first_of("\xF0\xF1\xF2\xF3\xF4") != std::string::npos;
    if (from && (has_surrogates || !from->matches(text).has_value())) return std::nullopt;
    if (from) name = replaces_all ? from->replace_all(text, to) : from->replace_first(text, to);
    return name && !letter_case.empty() ? change_case(*name, letter_case == "U") : name;
  }
};

Outcome<KerberosNameRules> KerberosNameRules::parse(std::span<const std::string_view> items,
                                                    std::string default_realm) {
  KerberosNameRules parsed;
  parsed.default_realm_ = std::move(default_realm);
  for (const std::string_view item : items) {
    parsed.rules_.emplace_back();
    if (item == "DEFAULT") continue;
    Outcome<Rule> rule = Rule::parse(item);
    if (rule.has_error()) return Failure{"the rule " + excerpt(item) + " is invalid: " + rule.error().message};
    parsed.rules_.back() = std::make_shared<const Rule>(*std::move(rule));
  }
  return parsed;
}

Outcome<std::string> KerberosNameRules::user_name(std::string_view principal) const {
  const auto no_name = [principal](std::string_view why) {
    return Failure{"sasl.kerberos.principal.to.local.rules gives no user name for " + excerpt(principal).append(why)};
  };
  constexpr std::string_view kIrreproducible = ": Java's result for it cannot be reproduced";
  const std::vector<std::string> parts = split_kerberos_principal(principal);
  if (parts.empty()) return no_name(": it must be NAME@REALM or NAME/HOST@REALM, without escaped characters");
  for (const auto& rule : rules_) {
    if (rule ? rule->components != parts.size() - 1 : parts[0] != default_realm_) continue;
    std::optional<std::string> name = rule ? rule->formatted(parts) : parts[1];
    const std::optional<bool> matches = rule && rule->filter ? rule->filter->matches(*name) : true;
    if (!matches.has_value()) return no_name(kIrreproducible);
    if (!*matches) continue;
    if (rule) name = rule->rewritten(*name);
    if (!name) return no_name(kIrreproducible);
    if (name->empty()) return no_name(": the result is empty");
    if (name->find_first_of("/@") != std::string::npos)
      return no_name(": the result " + excerpt(*name) + " has / or @");
    return *std::move(name);
  }
  return no_name(": no rule matches, and the default realm is " + excerpt(default_realm_));
}

}  // namespace braid::broker
