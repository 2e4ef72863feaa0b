#include "broker/transport/principal_rules.h"

#include <re2/re2.h>

#include <algorithm>
#include <cctype>
#include <utility>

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

/// Translates Java's `$1` to RE2's `\1`. As in Kafka, a reference to a group that does not exist is literal text.
OrProblem<std::string> to_rewrite(const std::string& replacement, int groups) {
  constexpr int kGroupMax = 9;
  const auto is_digit = [&](std::size_t i) { return replacement[i] >= '0' && replacement[i] <= '9'; };
  std::string rewrite;
  for (std::size_t i = 0; i < replacement.size(); ++i) {
    if (replacement[i] == '$') {
      if (!is_digit(i + 1) || (groups > kGroupMax && is_digit(i + 2)))
        return SecurityProblem{"a replacement can refer to the groups $0 to $9"};
      rewrite += replacement[i + 1] - '0' <= groups ? '\\' : '$';
      continue;
    }
    if (replacement[i] == '\\') ++i;
    rewrite.append(replacement[i] == '\\' ? 2 : 1, replacement[i]);
  }
  return rewrite;
}

}  // namespace

OrProblem<PrincipalRules::Rule> PrincipalRules::take_rule(std::string_view& text) {
  constexpr std::string_view kPrefix = "RULE:";
  const SecurityProblem malformed{"each item must be RULE:pattern/replacement/[LU] or DEFAULT"};
  if (!text.starts_with(kPrefix)) {
    if (trimmed(take_until(text, ',').value_or("")) != "DEFAULT") return malformed;
    return Rule{};
  }
  text.remove_prefix(kPrefix.size());
  const auto pattern = take_until(text, '/');
  const auto replacement = take_until(text, '/');
  const auto flags = take_until(text, ',');
  if (!pattern || !replacement || !flags) return malformed;
  Rule rule;
  rule.letter_case = trimmed(*flags);
  if (!rule.letter_case.empty() && rule.letter_case != "L" && rule.letter_case != "U") return malformed;
  rule.pattern = std::make_shared<RE2>(*pattern, RE2::Quiet);
  if (!rule.pattern->ok()) return SecurityProblem{"invalid RE2 pattern: " + rule.pattern->error()};
  TRY(rule.rewrite, to_rewrite(*replacement, rule.pattern->NumberOfCapturingGroups()));
  return rule;
}

OrProblem<PrincipalRules> PrincipalRules::parse(std::string_view text) {
  std::string terminated(text.empty() ? "DEFAULT" : text);
  if (!terminated.ends_with(',')) terminated += ',';
  PrincipalRules parsed;
  for (std::string_view rest = trimmed(terminated); !rest.empty(); rest = trimmed(rest)) {
    TRY(Rule rule, take_rule(rest));
    parsed.rules_.push_back(std::move(rule));
  }
  return parsed;
}

std::optional<std::string> PrincipalRules::user_name(const std::string& subject) const {
  for (const Rule& rule : rules_) {
    if (!rule.pattern) return subject;
    if (!RE2::FullMatch(subject, *rule.pattern)) continue;
    std::string name = subject;
    RE2::GlobalReplace(&name, *rule.pattern, rule.rewrite);
    if (rule.letter_case == "U") return upper_case(name);
    if (rule.letter_case == "L")
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return name;
  }
  return std::nullopt;
}

}  // namespace braid::broker
