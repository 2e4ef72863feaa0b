#include "broker/config/regex_scanner.h"

#include <unistr.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/config/excerpt.h"
#include "protocol/base/hex.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

using namespace std::string_view_literals;

/// Bounds the work and memory for one pattern. \p{L} alone has about 650 ranges.
constexpr std::size_t kRegexRangesMax = 50'000;

constexpr std::string_view kRegexLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

struct NamedClass {
  std::string_view name;
  std::u32string_view bounds;  // the first and last code point of each range
};

constexpr std::array kShorthandClasses{
    NamedClass{"dD", U"09"}, NamedClass{"sS", U"\t\r  "}, NamedClass{"wW", U"09AZ__az"},
    NamedClass{"hH", U"\t\t  \u00A0\u00A0\u1680\u1680\u180E\u180E\u2000\u200A\u202F\u202F\u205F\u205F\u3000\u3000"},
    NamedClass{"vV", U"\n\r\x85\x85\u2028\u2029"}};

constexpr std::array kPosixClasses{
    NamedClass{"Lower", U"az"},    NamedClass{"Upper", U"AZ"},       NamedClass{"ASCII", U"\0\x7F"sv},
    NamedClass{"Alpha", U"AZaz"},  NamedClass{"Digit", U"09"},       NamedClass{"Alnum", U"09AZaz"},
    NamedClass{"Graph", U"!~"},    NamedClass{"Punct", U"!/:@[`{~"}, NamedClass{"Cntrl", U"\0\x1F\x7F\x7F"sv},
    NamedClass{"Print", U" ~"},    NamedClass{"Blank", U"\t\t  "},   NamedClass{"XDigit", U"09AFaf"},
    NamedClass{"Space", U"\t\r  "}};

CodePointSet set_of(const NamedClass& named) {
  std::vector<CodePointSet::Range> ranges;
  for (std::size_t i = 0; i < named.bounds.size(); i += 2) ranges.emplace_back(named.bounds[i], named.bounds[i + 1]);
  return CodePointSet(std::move(ranges));
}

/// Rewrites \Q...\E as escapes. Java also does that first, so quoting works in classes and before quantifiers.
std::string without_regex_quoting(std::string_view pattern) {
  std::string plain;
  bool quoted = false;
  while (!pattern.empty()) {
    const std::string_view next = pattern.substr(0, !quoted && pattern.front() == '\\' ? 2 : 1);
    if (pattern.starts_with(quoted ? "\\E" : "\\Q")) {
      quoted = !quoted;
      pattern.remove_prefix(2);
      continue;
    }
    if (quoted && static_cast<unsigned char>(next.front()) < 0x80 && kRegexLetters.find(next) == std::string::npos) {
      plain.append("\\x").append(protocol::to_hex(protocol::as_bytes(next)));
    } else {
      plain.append(next);
    }
    pattern.remove_prefix(next.size());
  }
  return plain;
}

}  // namespace

RegexScanner::RegexScanner(std::string_view pattern) : pattern_(without_regex_quoting(pattern)), rest_(pattern_) {
  if (!protocol::is_utf8(pattern)) unsupported("text that is not UTF-8");
}

bool RegexScanner::starts_with_any(std::string_view characters) const {
  return !at_end() && characters.find(rest_.front()) != std::string_view::npos;
}

bool RegexScanner::take(std::string_view text) {
  if (!starts_with(text)) return false;
  rest_.remove_prefix(text.size());
  return true;
}

std::string_view RegexScanner::take_while_any(std::string_view characters, std::size_t count_max) {
  const std::string_view window = rest_.substr(0, count_max);
  const std::string_view taken = window.substr(0, window.find_first_not_of(characters));
  rest_.remove_prefix(taken.size());
  return taken;
}

void RegexScanner::invalid(std::string_view why) {
  if (problem_.text.empty()) problem_ = {std::string("invalid regular expression: ").append(why), true};
  rest_ = {};
}

void RegexScanner::unsupported(std::string_view what) {
  if (problem_.text.empty()) problem_ = {std::string("unsupported in a regular expression: ").append(what), false};
  rest_ = {};
}

char32_t RegexScanner::take_code_point() {
  if (at_end()) {
    invalid("it ends inside an escape or a character class");
    return 0;
  }
  ucs4_t code_point = 0;
  const int size = u8_mbtouc(&code_point, reinterpret_cast<const std::uint8_t*>(rest_.data()), rest_.size());
  rest_.remove_prefix(static_cast<std::size_t>(size));
  return code_point;
}

char32_t RegexScanner::take_number(int base, std::size_t digits_min, std::size_t digits_max) {
  const std::string_view digits = take_while_any(base == 8 ? "01234567" : "0123456789ABCDEFabcdef", digits_max);
  std::uint32_t value = 0;
  if (digits.size() < digits_min ||
      std::from_chars(digits.data(), digits.data() + digits.size(), value, base).ec != std::errc() ||
      value > 0x10FFFF) {
    invalid("a numeric escape is malformed");
    return 0;
  }
  if (value >= 0xD800 && value < 0xE000) unsupported("an escape for a surrogate");
  return value;
}

char32_t RegexScanner::take_literal() {
  if (!take("\\")) return take_code_point();
  if (take("0")) return take_number(8, 1, starts_with_any("0123") ? 3 : 2);
  if (take("u")) return take_number(16, 4, 4);
  if (take("x{")) {
    const char32_t value = take_number(16, 1, std::string_view::npos);
    if (!take("}")) invalid("\\x{ is not closed");
    return value;
  }
  if (take("x")) return take_number(16, 2, 2);
  if (starts_with_any("aefnrt")) return U"\a\x1B\f\n\r\t"[U"aefnrt"sv.find(take_code_point())];
  if (starts_with_any("123456789k")) unsupported("a backreference");
  if (starts_with_any("cvGNRX")) unsupported(std::string("\\").append(1, rest_.front()).append(" in this place"));
  if (starts_with_any(kRegexLetters)) invalid(std::string("unknown escape \\").append(1, rest_.front()));
  return take_code_point();
}

CodePointSet RegexScanner::take_property(bool ignore_case) {
  const bool braced = take("{");
  const std::string_view name = take_while_any(kRegexLetters, braced ? std::string_view::npos : 1);
  if (!braced || take("}")) {
    const auto* const posix = std::ranges::find(kPosixClasses, name, &NamedClass::name);
    if (posix != kPosixClasses.end()) return ignore_case ? set_of(*posix).ignoring_ascii_case() : set_of(*posix);
    const std::string_view category = name.starts_with("Is") ? name.substr(2) : name;
    if (ignore_case && (category == "Lu" || category == "Ll" || category == "Lt"))
      return CodePointSet::of_category("L")
          ->intersection(CodePointSet::of_category("Lm")->complement())
          .intersection(CodePointSet::of_category("Lo")->complement());
    if (auto found = CodePointSet::of_category(category)) return *std::move(found);
  }
  unsupported(std::string("\\p{").append(excerpt(name)).append("}; use a POSIX class or a general category"));
  return {};
}

CodePointSet RegexScanner::take_item(bool ignore_case, bool in_class) {
  if (take("\\p")) return take_property(ignore_case);
  if (take("\\P")) return take_property(ignore_case).complement();
  if (in_class && starts_with("\\v-")) unsupported("\\v in a range");
  for (const NamedClass& shorthand : kShorthandClasses) {
    if (take(std::string{'\\', shorthand.name[0]})) return set_of(shorthand);
    if (take(std::string{'\\', shorthand.name[1]})) return set_of(shorthand).complement();
  }
  const char32_t first = take_literal();
  const char32_t last = in_class && !starts_with("-]") && !starts_with("-[") && take("-") ? take_literal() : first;
  if (last < first) invalid("a character range is reversed");
  const CodePointSet range({{first, std::max(first, last)}});
  return ignore_case ? range.ignoring_ascii_case() : range;
}

/// The union of the items up to the next && or the end of the class. Java's rules for the rarer mixes of &, && and
/// nested classes have changed between its versions, so they are refused.
CodePointSet RegexScanner::take_operand(bool ignore_case, int depth, bool is_first) {
  const bool takes_only_classes = !is_first && starts_with("[");
  if (starts_with("&&") || (!is_first && starts_with_any("&]"))) unsupported("&& without an operand");
  std::vector<CodePointSet::Range> ranges;
  do {  // the first item may be a literal ]
    if (takes_only_classes && !starts_with("[") && !at_end()) unsupported("characters after &&[...]");
    const CodePointSet item = take("[") ? take_class(ignore_case, depth + 1) : take_item(ignore_case, true);
    ranges.insert(ranges.end(), item.ranges().begin(), item.ranges().end());
    range_count_ += item.ranges().size();
    if (range_count_ > kRegexRangesMax) unsupported("character classes of this size");
  } while (!at_end() && !starts_with("]") && !starts_with("&&"));
  return CodePointSet(std::move(ranges));
}

CodePointSet RegexScanner::take_class(bool ignore_case, int depth) {
  if (depth > kRegexDepthMax) unsupported("nesting of this depth");
  const bool negated = take("^");
  CodePointSet set = take_operand(ignore_case, depth, true);
  while (take("&&")) set = set.intersection(take_operand(ignore_case, depth, false));
  if (!take("]")) invalid("a character class is not closed");
  return negated ? set.complement() : set;
}

CodePointSet RegexScanner::take_set(bool ignore_case) {
  CodePointSet set = take("[") ? take_class(ignore_case, 0) : take_item(ignore_case, false);
  range_count_ += set.ranges().size();
  if (range_count_ > kRegexRangesMax) unsupported("a pattern of this size");
  return set;
}

}  // namespace braid::broker
