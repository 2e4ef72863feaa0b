#include "broker/mirror/source/name_filter.h"

#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

/// The size of the escape, the quotation, the start of a character class or the single byte that `text` begins with.
std::size_t pattern_token_size(std::string_view text) {
  if (text.starts_with("\\Q")) return std::min(text.find("\\E", 2), text.size() - 2) + 2;
  if (text.starts_with('\\')) return std::min<std::size_t>(text.size(), 2);
  // A ] at the start of a class is a member of it.
  if (text.starts_with("[^]")) return 3;
  return text.starts_with("[]") ? 2 : 1;
}

}  // namespace

std::vector<std::string_view> split_patterns(std::string_view list) {
  std::vector<std::string_view> patterns;
  std::size_t begin = 0;  // the item so far, without the white space around it
  std::size_t end = 0;
  int class_depth = 0;
  int group_depth = 0;
  for (std::size_t at = 0; at < list.size();) {
    const std::string_view token = list.substr(at, pattern_token_size(list.substr(at)));
    at += token.size();
    const bool is_repeated = at < list.size() && (list[at] == '?' || list[at] == '+' || list[at] == '{');
    if (token == "," && class_depth == 0 && group_depth == 0 && !is_repeated) {
      if (begin != end) patterns.push_back(list.substr(begin, end - begin));
      begin = end;
      continue;
    }
    if (token.starts_with('[')) ++class_depth;
    if (token == "]" && class_depth > 0) --class_depth;
    if (class_depth == 0 && (token == "(" || token == "{")) ++group_depth;
    if (class_depth == 0 && (token == ")" || token == "}") && group_depth > 0) --group_depth;
    if (trimmed(token).empty()) continue;
    if (begin == end) begin = at - token.size();
    end = at;
  }
  if (begin != end) patterns.push_back(list.substr(begin, end - begin));
  return patterns;
}

// Java's dot matches no line break, but the default must also select a group id that was read from a file with one.
bool NameFilter::Rule::matches(std::string_view name) const {
  return pattern.text == ".*" ? protocol::is_utf8(name) : regex.matches(name).value_or(false);
}

Outcome<std::vector<NameFilter::Rule>> NameFilter::load_rules(const Config& config, const std::string& key) {
  std::vector<Rule> rules;
  for (const std::string_view text : split_patterns(config.text(key))) {
    JavaRegex regex(text);
    if (!regex.problem().empty()) return Failure{problem_with_part(config, key, text, regex.problem())};
    rules.push_back({{key, std::string(text)}, std::move(regex)});
  }
  return rules;
}

Outcome<NameFilter> NameFilter::load(const Config& config, std::string_view key) {
  NameFilter filter;
  TRY(filter.included_, load_rules(config, std::string(key)));
  TRY(filter.excluded_, load_rules(config, std::string(key) + ".exclude"));
  return filter;
}

bool NameFilter::selects(std::string_view name) const {
  const auto matches = [name](const Rule& rule) { return rule.matches(name); };
  return std::ranges::any_of(included_, matches) && std::ranges::none_of(excluded_, matches);
}

std::vector<NamePattern> NameFilter::unmatched(std::span<const std::string_view> names) const {
  std::vector<NamePattern> found;
  for (const std::vector<Rule>* const rules : {&included_, &excluded_}) {
    for (const Rule& rule : *rules) {
      const auto matches = [&rule](std::string_view name) { return rule.matches(name); };
      if (rule.pattern.text != ".*" && std::ranges::none_of(names, matches)) found.push_back(rule.pattern);
    }
  }
  return found;
}

std::size_t UnmatchedPatternLog::warn(std::span<const NamePattern> unmatched) {
  const std::size_t before = logged_.size();
  for (const NamePattern& pattern : unmatched)
    if (logged_.insert(pattern).second)
      log(LogLevel::kWarning, "mirror", "a pattern matches nothing that the mirror can list on the source",
          {{"key", pattern.key}, {"pattern", excerpt(pattern.text)}});
  return logged_.size() - before;
}

}  // namespace braid::broker
