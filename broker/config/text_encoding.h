#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"

/// Text as editors and spreadsheets save it.
namespace braid::broker {

/// Removes UTF-8's byte order mark from the start.
std::string_view without_byte_order_mark(std::string_view text);

/// "UTF-16" or "UTF-32" if the text begins with that byte order mark, or with two ASCII characters in UTF-16.
/// Otherwise it is empty.
std::string_view wide_encoding(std::string_view text);

/// Splits a stream into lines. As in Kafka's console producer, a line ends with LF, CRLF, CR or the end of the stream.
/// A byte order mark is removed from the start of each line, because files get concatenated, and UTF-16 is refused.
/// In raw mode a line ends only with LF or the end of the stream, and all other bytes are kept.
class LineSplitter {
 public:
  LineSplitter(bool is_raw, std::size_t line_bytes_max) : is_raw_(is_raw), line_bytes_max_(line_bytes_max) {}

  /// An empty chunk ends the stream. Take all lines before appending more.
  void append(std::string_view chunk);
  /// None if no complete line is left. The line is valid until the next append().
  Outcome<std::optional<std::string_view>> next();
  /// The number of lines returned so far.
  std::uint64_t count() const { return count_; }

 private:
  const bool is_raw_;
  const std::size_t line_bytes_max_;
  std::string buffer_;
  std::size_t line_begin_ = 0;
  std::size_t searched_end_ = 0;  // the current line has no line break before this position
  bool follows_carriage_return_ = false;
  bool has_ended_ = false;
  std::uint64_t count_ = 0;
};

}  // namespace braid::broker
