#include "broker/config/re2j_syntax.h"

#include <algorithm>
#include <cstddef>

namespace braid::broker {
namespace {

/// The position after the next `closer`, or the end of the text.
std::size_t position_after(std::string_view text, std::string_view closer, std::size_t from) {
  const std::size_t found = text.find(closer, from);
  return found == std::string_view::npos ? text.size() : found + closer.size();
}

/// The size of the character class at the start of `text`. A bracket in first place is a member.
std::size_t character_class_size(std::string_view text) {
  std::size_t at = text.starts_with("[^") ? 2 : 1;
  for (const std::size_t first = at; at < text.size() && (text[at] != ']' || at == first);) {
    const std::string_view ahead = text.substr(at, std::string_view("[:^xdigit:]").size());
    const bool is_named = ahead.starts_with("[:") && ahead.find(":]", 2) != std::string_view::npos;
    at = is_named ? position_after(text, ":]", at + 2) : at + (text[at] == '\\' ? 2 : 1);
  }
  return std::min(at + 1, text.size());
}

/// The size of the token at the start of `text`. A parenthesis inside a token opens no group.
std::size_t re2_token_size(std::string_view text) {
  if (text.starts_with("\\Q")) return position_after(text, "\\E", 2);
  if (text.starts_with('\\')) return std::min<std::size_t>(2, text.size());
  return text.starts_with('[') ? character_class_size(text) : 1;
}

}  // namespace

std::string from_re2j_syntax(std::string_view pattern) {
  constexpr std::string_view kNamedGroup = "(?<";
  if (pattern.find(kNamedGroup) == std::string_view::npos) return std::string(pattern);
  std::string translated;
  while (!pattern.empty()) {
    const bool is_named =
        pattern.starts_with(kNamedGroup) && !pattern.starts_with("(?<=") && !pattern.starts_with("(?<!");
    const std::size_t size = is_named ? kNamedGroup.size() : re2_token_size(pattern);
    translated += is_named ? "(?P<" : pattern.substr(0, size);
    pattern.remove_prefix(size);
  }
  return translated;
}

}  // namespace braid::broker
