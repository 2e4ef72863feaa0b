#include "broker/config/text_encoding.h"

#include <fmt/core.h>

#include <algorithm>

namespace braid::broker {

std::string_view without_byte_order_mark(std::string_view text) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  return text.substr(text.starts_with(kMark) ? kMark.size() : 0);
}

std::string_view wide_encoding(std::string_view text) {
  if (text.starts_with(std::string_view("\xFF\xFE\0\0", 4)) || text.starts_with(std::string_view("\0\0\xFE\xFF", 4)))
    return "UTF-32";
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) return "UTF-16";
  if (text.size() < 4) return {};
  const auto is_ascii_text = [](char c) { return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n'; };
  const bool is_little_endian = is_ascii_text(text[0]) && text[1] == 0 && is_ascii_text(text[2]) && text[3] == 0;
  const bool is_big_endian = text[0] == 0 && is_ascii_text(text[1]) && text[2] == 0 && is_ascii_text(text[3]);
  return is_little_endian || is_big_endian ? "UTF-16" : "";
}

void LineSplitter::append(std::string_view chunk) {
  has_ended_ = chunk.empty();
  buffer_.erase(0, line_begin_).append(chunk);
  searched_end_ -= line_begin_;
  line_begin_ = 0;
}

Outcome<std::optional<std::string_view>> LineSplitter::next() {
  if (follows_carriage_return_ && line_begin_ < buffer_.size()) {
    if (buffer_[line_begin_] == '\n') searched_end_ = ++line_begin_;
    follows_carriage_return_ = false;
  }
  const std::string_view text = buffer_;
  if (const std::string_view encoding = is_raw_ ? "" : wide_encoding(text.substr(line_begin_)); !encoding.empty())
    return Failure{
        fmt::format("line {0} is {1} text; convert it with `iconv -f {1} -t UTF-8`, or use --raw for binary data",
                    count_ + 1, encoding)};
  const auto ends_line = [this](char c) { return c == '\n' || (c == '\r' && !is_raw_); };
  const std::string_view unsearched = text.substr(searched_end_);
  searched_end_ += static_cast<std::size_t>(std::ranges::find_if(unsearched, ends_line) - unsearched.begin());
  std::string_view line = text.substr(line_begin_, searched_end_ - line_begin_);
  if (line.size() > line_bytes_max_)
    return Failure{fmt::format("line {} is longer than {} bytes", count_ + 1, line_bytes_max_)};
  if (!is_raw_) line = without_byte_order_mark(line);
  if (searched_end_ < text.size()) {
    follows_carriage_return_ = text[searched_end_++] == '\r';
  } else if (!has_ended_ || line.empty()) {
    return std::nullopt;
  }
  line_begin_ = searched_end_;
  ++count_;
  return line;
}

}  // namespace braid::broker
