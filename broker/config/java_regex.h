#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/regex_translation.h"

namespace re2 {
class RE2;
}

namespace braid::broker {

/// A pattern of java.util.regex that runs in linear time. It gives Java's result or none, never another one. Immutable,
/// and usable on any thread.
class JavaRegex {
 public:
  /// A piece of a replacement: literal text, followed by the text of a group if it names one.
  struct Piece {
    std::string text;
    std::optional<std::size_t> group;
  };
  using Replacement = std::vector<Piece>;

  explicit JavaRegex(std::string_view pattern);

  /// Empty if the pattern is usable, which the other functions require.
  const std::string& problem() const { return translation_.problem.text; }
  std::size_t group_count() const { return translation_.group_count; }

  /// Whether the whole text matches. None for the rare texts on which Java's result cannot be reproduced.
  std::optional<bool> matches(std::string_view text) const;

  /// Parses `$1`, `${name}` and backslashes as Matcher does. None if it is malformed or names no existing group.
  std::optional<Replacement> parse_replacement(std::string_view text) const;
  /// String.replaceAll, for a text on which matches() has a result. None as for matches().
  std::optional<std::string> replace_all(std::string_view text, const Replacement& replacement) const;
  /// String.replaceFirst, likewise.
  std::optional<std::string> replace_first(std::string_view text, const Replacement& replacement) const;

 private:
  std::optional<std::string> replace(std::string_view text, const Replacement& replacement, bool only_first) const;
  std::optional<std::size_t> take_group(std::string_view& text) const;

  RegexTranslation translation_;
  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace braid::broker
