#include "broker/config/java_regex.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

bool has_byte_from(std::string_view text, unsigned char first) {
  return std::ranges::any_of(text, [first](char c) { return static_cast<unsigned char>(c) >= first; });
}

bool has_line_break(std::string_view text) {
  constexpr std::array<std::string_view, 5> kBreaks{"\n", "\r", "\xC2\x85", "\u2028", "\u2029"};
  return std::ranges::any_of(kBreaks, [text](std::string_view each) { return text.find(each) != std::string::npos; });
}

}  // namespace

JavaRegex::JavaRegex(std::string_view pattern) : translation_(translate_java_regex(pattern)) {
  if (!problem().empty()) return;
  compiled_ = std::make_shared<RE2>(translation_.re2, RE2::Quiet);
  if (!compiled_->ok())
    translation_.problem.text = "unsupported in a regular expression: counts above 1000, or a pattern of this size";
}

std::optional<bool> JavaRegex::matches(std::string_view text) const {
  if (!protocol::is_utf8(text) || (translation_.differs_on_line_breaks && has_line_break(text)) ||
      (translation_.differs_on_empty_text && text.empty()) ||
      (translation_.differs_beyond_ascii && has_byte_from(text, 0x80)))
    return std::nullopt;
  return RE2::FullMatch(re2::StringPiece(text.data(), text.size()), *compiled_);
}

std::optional<std::size_t> JavaRegex::take_group(std::string_view& text) const {
  if (const std::size_t end = text.find('}'); text.starts_with('{') && end != std::string_view::npos) {
    const auto named = translation_.named_groups.find(text.substr(1, end - 1));
    text.remove_prefix(end + 1);
    return named == translation_.named_groups.end() ? std::nullopt : std::optional(named->second);
  }
  std::optional<std::size_t> group;  // takes digits for as long as they name a group
  while (!text.empty() && text.front() >= '0' && text.front() <= '9') {
    const std::size_t longer = group.value_or(0) * 10 + static_cast<std::size_t>(text.front() - '0');
    if (longer > group_count()) break;
    group = longer;
    text.remove_prefix(1);
  }
  return group;
}

std::optional<JavaRegex::Replacement> JavaRegex::parse_replacement(std::string_view text) const {
  Replacement pieces(1);
  while (!text.empty()) {
    const bool is_reference = text.front() == '$';
    if (is_reference || text.front() == '\\') text.remove_prefix(1);
    if (text.empty()) return std::nullopt;
    if (is_reference) {
      pieces.back().group = take_group(text);
      if (!pieces.back().group) return std::nullopt;
      pieces.emplace_back();
    } else {
      pieces.back().text += text.front();
      text.remove_prefix(1);
    }
  }
  return pieces;
}

std::optional<std::string> JavaRegex::replace_all(std::string_view text, const Replacement& replacement) const {
  return replace(text, replacement, false);
}

std::optional<std::string> JavaRegex::replace_first(std::string_view text, const Replacement& replacement) const {
  return replace(text, replacement, true);
}

std::optional<std::string> JavaRegex::replace(std::string_view text, const Replacement& replacement,
                                              bool only_first) const {
  constexpr unsigned char kFourByteLead = 0xF0;
  const bool has_surrogates = has_byte_from(text, kFourByteLead);
  const re2::StringPiece whole(text.empty() ? "" : text.data(), text.size());
  std::vector<re2::StringPiece> groups(group_count() + 1);
  std::string replaced;
  std::size_t copied = 0;
  for (std::size_t from = 0; from <= text.size();) {
    if (!compiled_->Match(whole, from, text.size(), RE2::UNANCHORED, groups.data(), static_cast<int>(groups.size())))
      break;
    const auto begin = static_cast<std::size_t>(groups[0].data() - whole.data());
    replaced.append(text.substr(copied, begin - copied));
    for (const Piece& piece : replacement) {
      replaced += piece.text;
      if (piece.group) replaced.append(groups[*piece.group].begin(), groups[*piece.group].end());
    }
    copied = begin + groups[0].size();
    // Java's next search could start between the two halves of a surrogate pair.
    if (has_surrogates && copied < text.size()) return std::nullopt;
    if (only_first) break;
    from = copied;
    if (groups[0].empty()) from += std::max<std::size_t>(1, protocol::utf8_sequence_bytes(text.substr(from)));
  }
  return replaced.append(text.substr(copied));
}

}  // namespace braid::broker
