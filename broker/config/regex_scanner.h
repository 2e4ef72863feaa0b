#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/config/code_point_set.h"

namespace braid::broker {

/// Why a Java regular expression cannot be used.
struct RegexProblem {
  std::string text;         // empty if there is no problem
  bool is_invalid = false;  // Java rejects it too; otherwise it may only be unsupported here
};

/// Reads the characters, escapes and character classes of a Java regular expression. It keeps the first problem and is
/// at its end from then on, so callers check once.
class RegexScanner {
 public:
  explicit RegexScanner(std::string_view pattern);

  bool at_end() const { return rest_.empty(); }
  bool starts_with(std::string_view text) const { return rest_.starts_with(text); }
  bool starts_with_any(std::string_view characters) const;
  /// Consumes `text` if it comes next.
  bool take(std::string_view text);
  std::string_view take_while_any(std::string_view characters, std::size_t count_max = std::string_view::npos);
  /// Consumes whatever matches exactly one character: a literal, an escape or a class in brackets.
  CodePointSet take_set(bool ignore_case);

  void invalid(std::string_view why);
  void unsupported(std::string_view what);
  const RegexProblem& problem() const { return problem_; }

 private:
  char32_t take_code_point();
  char32_t take_literal();
  char32_t take_number(int base, std::size_t digits_min, std::size_t digits_max);
  CodePointSet take_property(bool ignore_case);
  CodePointSet take_item(bool ignore_case, bool in_class);
  CodePointSet take_operand(bool ignore_case, int depth, bool is_first);
  CodePointSet take_class(bool ignore_case, int depth);

  const std::string pattern_;
  std::string_view rest_;  // of pattern_
  std::size_t range_count_ = 0;
  RegexProblem problem_;
};

/// Bounds the recursion for groups and for character classes.
inline constexpr int kRegexDepthMax = 64;

}  // namespace braid::broker
