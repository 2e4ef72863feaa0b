#include "broker/config/regex_translation.h"

#include <array>
#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kRegexDigits = "0123456789";

/// A translated part of a pattern, and what decides whether it can be repeated.
struct RegexFragment {
  std::string text;
  bool matches_empty = true;
  bool has_choice = false;  // an alternative or a variable count
  bool has_inner_group = false;
  bool is_group = false;
  bool repeats_group = false;

  void append(const RegexFragment& next) {
    text += next.text;
    has_choice = has_choice || next.has_choice;
    has_inner_group = has_inner_group || next.has_inner_group || next.is_group;
    repeats_group = repeats_group || next.repeats_group;
  }
};

struct RegexCount {
  static constexpr std::int64_t kUnbounded = std::numeric_limits<std::int64_t>::max();
  std::int64_t min = 0;
  std::int64_t max = kUnbounded;
};

struct RegexFlags {
  bool ignore_case = false;
  bool dot_all = false;
  bool multiline = false;
};

void append_re2_character(char32_t code_point, std::string& text) {
  std::array<char, 8> digits{};
  char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), std::uint32_t{code_point}, 16).ptr;
  text.append("\\x{").append(digits.data(), end).append("}");
}

/// Each class also gets a surrogate, which no UTF-8 text contains. That keeps it from being empty, and keeps RE2 from
/// rewriting [Ss] with Unicode's case folding, which would add U+017F.
RegexFragment fragment_of(const CodePointSet& set) {
  RegexFragment fragment{.text = "[\\x{d800}", .matches_empty = false};
  for (const auto& [first, last] : set.ranges()) {
    append_re2_character(first, fragment.text);
    if (last != first) append_re2_character(last, fragment.text.append("-"));
  }
  fragment.text += ']';
  return fragment;
}

class RegexTranslator {
 public:
  explicit RegexTranslator(std::string_view pattern) : in_(pattern) {}

  RegexTranslation translate() && {
    result_.re2 = alternatives({}, 0).text;
    if (!in_.at_end()) in_.invalid("a ')' has no '('");
    result_.problem = in_.problem();
    return std::move(result_);
  }

 private:
  /// A flag such as (?i) lasts to the end of its group, across alternatives.
  RegexFragment alternatives(RegexFlags flags, int depth) {
    if (depth > kRegexDepthMax) in_.unsupported("nesting of this depth");
    RegexFragment all = sequence(flags, depth);
    while (in_.take("|")) {
      const RegexFragment next = sequence(flags, depth);
      all.text += '|';
      all.append(next);
      all.has_choice = true;
      all.matches_empty = all.matches_empty || next.matches_empty;
    }
    return all;
  }

  RegexFragment sequence(RegexFlags& flags, int depth) {
    RegexFragment all{.text = ""};
    while (!in_.at_end() && !in_.starts_with_any("|)")) {
      std::optional<RegexFragment> next = in_.take("(") ? group(flags, depth) : atom(flags);
      if (!next) continue;
      if (const auto count = take_count()) repeat(*count, *next);
      all.append(*next);
      all.matches_empty = all.matches_empty && next->matches_empty;
    }
    return all;
  }

  RegexFragment atom(const RegexFlags& flags) {
    if (in_.starts_with_any("*+?")) in_.invalid("a quantifier has nothing to repeat");
    if (in_.starts_with("{") && take_count()) in_.unsupported("a count that follows no character or group");
    if (in_.starts_with("\\b{")) in_.unsupported("\\b{");
    if (in_.take("\\A")) return {"\\A"};
    if (in_.take("\\z")) return {"\\z"};
    if (in_.take("^")) {
      if (flags.multiline) result_.differs_on_line_breaks = result_.differs_on_empty_text = true;
      return {"\\A"};
    }
    if (in_.take("$") || in_.take("\\Z")) {
      result_.differs_on_line_breaks = true;
      return {"\\z"};
    }
    for (const char* const boundary : {"\\b", "\\B"}) {
      if (!in_.take(boundary)) continue;
      result_.differs_beyond_ascii = true;
      return {boundary};
    }
    if (!in_.take(".")) return fragment_of(in_.take_set(flags.ignore_case));
    const CodePointSet line_breaks({{'\n', '\n'}, {'\r', '\r'}, {0x85, 0x85}, {0x2028, 0x2029}});
    return fragment_of((flags.dot_all ? CodePointSet() : line_breaks).complement());
  }

  /// Nothing for (?flags), which changes `outer`.
  std::optional<RegexFragment> group(RegexFlags& outer, int depth) {
    if (in_.take("?=") || in_.take("?!") || in_.take("?<=") || in_.take("?<!")) in_.unsupported("lookaround");
    if (in_.take("?>")) in_.unsupported("an atomic group");
    const bool is_named = in_.take("?<");
    const bool captures = is_named || !in_.take("?");
    RegexFlags flags = outer;
    if (captures) ++result_.group_count;
    if (is_named) take_group_name();
    if (!captures) {
      take_flags(flags, true);
      if (in_.take("-")) take_flags(flags, false);
      if (in_.take(")")) {
        outer = flags;
        return std::nullopt;
      }
      if (!in_.take(":")) in_.invalid("unknown flag or kind of group after '(?'");
    }
    RegexFragment inner = alternatives(flags, depth + 1);
    if (!in_.take(")")) in_.invalid("a '(' is not closed");
    inner.text.insert(0, captures ? "(" : "(?:").append(")");
    inner.is_group = captures;
    return inner;
  }

  void take_group_name() {
    const bool starts_with_digit = in_.starts_with_any(kRegexDigits);
    const std::string_view name = in_.take_while_any("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789");
    if (starts_with_digit || name.empty() || !in_.take(">") ||
        !result_.named_groups.emplace(name, result_.group_count).second)
      in_.invalid("a group name must be unique, start with a letter and have only letters and digits");
  }

  void take_flags(RegexFlags& flags, bool value) {
    for (const char flag : in_.take_while_any("ism"))
      (flag == 'i' ? flags.ignore_case : flag == 's' ? flags.dot_all : flags.multiline) = value;
    if (in_.starts_with_any("cduxU")) in_.unsupported("flags other than i, s and m");
  }

  std::optional<RegexCount> take_count() {
    if (in_.take("*")) return RegexCount{};
    if (in_.take("+")) return RegexCount{.min = 1};
    if (in_.take("?")) return RegexCount{.max = 1};
    if (!in_.take("{")) return std::nullopt;
    const auto min = parse_integer(in_.take_while_any(kRegexDigits));
    auto max = min;
    if (in_.take(","))
      max = in_.starts_with("}") ? RegexCount::kUnbounded : parse_integer(in_.take_while_any(kRegexDigits));
    if (min && max && *min <= *max && in_.take("}")) return RegexCount{*min, *max};
    in_.invalid("a count must be {N}, {N,} or {N,M}");
    return std::nullopt;
  }

  void repeat(RegexCount count, RegexFragment& fragment) {
    if (in_.starts_with("+")) in_.unsupported("a possessive quantifier");
    if (count.max > 1) {
      // Java ends such a loop after one empty round, and RE2 before it.
      if (fragment.matches_empty) in_.unsupported("repeating what can be empty, as in (a*)+");
      // When Java backtracks out of these loops, the inner group keeps text from a round that was undone.
      if (fragment.repeats_group || (fragment.has_inner_group && !fragment.has_choice))
        in_.unsupported("this capturing group inside a repeated group; make it (?:...)");
      fragment.repeats_group = fragment.is_group;
    }
    fragment.text.insert(0, "(?:").append("){").append(std::to_string(count.min)).append(",");
    if (count.max != RegexCount::kUnbounded) fragment.text += std::to_string(count.max);
    fragment.text += in_.take("?") ? "}?" : "}";
    fragment.matches_empty = fragment.matches_empty || count.min == 0;
    fragment.has_choice = fragment.has_choice || count.min != count.max;
  }

  RegexScanner in_;
  RegexTranslation result_;
};

}  // namespace

RegexTranslation translate_java_regex(std::string_view pattern) { return RegexTranslator(pattern).translate(); }

}  // namespace braid::broker
