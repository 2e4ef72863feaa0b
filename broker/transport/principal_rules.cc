#include "broker/transport/principal_rules.h"

#include <re2/re2.h>
#include <unicase.h>

#include <cstdint>
#include <cstdlib>
#include <utility>

#include "broker/config/java_regex.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// Removes and returns the text before the next unescaped `delimiter`.
std::optional<std::string> take_until(std::string_view& text, char delimiter) {
  for (std::size_t i = 0; i < text.size(); i += text[i] == '\\' ? 2U : 1U) {
    if (text[i] != delimiter) continue;
    std::string taken(text.substr(0, i));
    text.remove_prefix(i + 1);
    return taken;
  }
  return std::nullopt;
}

/// Kafka treats a reference to a missing group as text, but only if the pattern has groups, and correctly only for one
/// such reference. Any further ones are left for the parser to reject.
std::string escape_missing_group(std::string replacement, std::size_t groups) {
  for (std::size_t at = replacement.find('$'); groups > 0 && at < replacement.size();
       at = replacement.find('$', at + 1)) {
    const char digit = replacement[at + 1];
    if (digit >= '1' && digit <= '9' && static_cast<std::size_t>(digit - '0') > groups)
      return replacement.insert(at, 1, '\\');
  }
  return replacement;
}

}  // namespace

std::optional<std::string> change_case(const std::string& name, bool upper) {
  // Java has its own idea of where a word ends, which decides between the two lower-case sigmas.
  static const RE2 kUnclearSigma(R"([^\p{L}=, ]\x{3A3}|\x{3A3}[^\p{L}=, ])");
  if (!upper && RE2::PartialMatch(name, kUnclearSigma)) return std::nullopt;
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, decltype(&std::free)> mapped(
      (upper ? u8_toupper : u8_tolower)(reinterpret_cast<const std::uint8_t*>(name.data()), name.size(), nullptr,
                                        nullptr, nullptr, &size),
      &std::free);
  if (!mapped) return std::nullopt;
  return std::string(mapped.get(), mapped.get() + size);
}

struct PrincipalRules::Rule {
  JavaRegex pattern;
  JavaRegex::Replacement replacement;
  std::string letter_case;  // "L", "U" or empty
};

Outcome<std::shared_ptr<const PrincipalRules::Rule>> PrincipalRules::take_rule(std::string_view& text) {
  constexpr std::string_view kPrefix = "RULE:";
  const Failure malformed{"each item must be RULE:pattern/replacement/[LU] or DEFAULT"};
  if (!text.starts_with(kPrefix)) {
    if (trimmed(take_until(text, ',').value_or("")) != "DEFAULT") return malformed;
    return nullptr;
  }
  text.remove_prefix(kPrefix.size());
  const auto pattern = take_until(text, '/');
  const auto replacement = take_until(text, '/');
  const auto flags = take_until(text, ',');
  if (!pattern || !replacement || !flags) return malformed;
  const std::string letter_case(trimmed(*flags));
  if (!letter_case.empty() && letter_case != "L" && letter_case != "U") return malformed;
  JavaRegex regex(*pattern);
  if (!regex.problem().empty()) return Failure{regex.problem()};
  auto pieces = regex.parse_replacement(escape_missing_group(*replacement, regex.group_count()));
  if (!pieces) return Failure{"each $ in a replacement must name a group of its pattern, or be written \\$"};
  return std::make_shared<const Rule>(Rule{std::move(regex), *std::move(pieces), letter_case});
}

Outcome<PrincipalRules> PrincipalRules::parse(std::string_view text) {
  const std::string terminated = std::string(text) + ',';
  PrincipalRules parsed;
  for (std::string_view rest = trimmed(terminated); !rest.empty(); rest = trimmed(rest)) {
    if (rest.starts_with(',')) {
      rest.remove_prefix(1);
    } else {
      TRY(parsed.rules_.emplace_back(), take_rule(rest));
    }
  }
  return parsed;
}

std::optional<std::string> PrincipalRules::user_name(const std::string& subject) const {
  for (const auto& rule : rules_) {
    if (!rule) return subject;
    const std::optional<bool> matches = rule->pattern.matches(subject);
    if (!matches) return std::nullopt;
    if (!*matches) continue;
    auto name = rule->pattern.replace_all(subject, rule->replacement);
    if (!name || rule->letter_case.empty()) return name;
    return change_case(*name, rule->letter_case == "U");
  }
  return std::nullopt;
}

}  // namespace braid::broker
