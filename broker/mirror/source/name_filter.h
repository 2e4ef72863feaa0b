#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/java_regex.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Splits a list of regular expressions at its commas, and drops empty items and the white space around each item. A
/// comma belongs to its expression if it is escaped, quoted, repeated by ?, + or a count, or inside (), [] or {}.
std::vector<std::string_view> split_patterns(std::string_view list);

/// One item of a list of patterns.
struct NamePattern {
  std::string key;  // the configuration key that has it
  std::string text;

  auto operator<=>(const NamePattern&) const = default;
};

/// Selects the topics or groups that a pattern of one list matches, and no pattern of another. A pattern must match the
/// whole name. Immutable, and usable on any thread.
class NameFilter {
 public:
  /// Reads `key`, such as mirror.topics, and the same key with the suffix ".exclude". Fails on an unusable pattern.
  static Outcome<NameFilter> load(const Config& config, std::string_view key);

  bool selects(std::string_view name) const;
  /// The patterns of both lists that match none of these names, except ".*", which cannot be a mistake. Pass all
  /// names that could be selected, not only those that are.
  std::vector<NamePattern> unmatched(std::span<const std::string_view> names) const;

 private:
  struct Rule {
    NamePattern pattern;
    JavaRegex regex;

    bool matches(std::string_view name) const;
  };

  static Outcome<std::vector<Rule>> load_rules(const Config& config, const std::string& key);

  std::vector<Rule> included_;
  std::vector<Rule> excluded_;
};

/// Warns of each pattern that matches nothing, once in its lifetime. One thread at a time.
class UnmatchedPatternLog {
 public:
  /// Takes the result of NameFilter::unmatched(). Returns the number of warnings that it logged.
  std::size_t warn(std::span<const NamePattern> unmatched);

 private:
  std::set<NamePattern> logged_;
};

}  // namespace braid::broker
