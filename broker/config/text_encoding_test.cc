#include "broker/config/text_encoding.h"

#include <gtest/gtest.h>

#include <string>

namespace braid::broker::text_encoding_test {

/// Each line in brackets, followed by the message of a failure.
std::string split(std::string_view text, std::size_t chunk_bytes, bool is_raw = false) {
  LineSplitter lines(is_raw, 8);
  std::string result;
  while (true) {
    const std::string_view chunk = text.substr(0, chunk_bytes);
    text.remove_prefix(chunk.size());
    lines.append(chunk);
    while (true) {
      const auto line = lines.next();
      if (line.has_error()) return result + line.error().message;
      if (!*line) break;
      result.append("[").append(**line).append("]");
    }
    if (chunk.empty()) return result;
  }
}

TEST(LineSplitter, TheLinesDoNotDependOnWhereChunksEnd) {
  const std::string mark = "\xEF\xBB\xBF";
  const std::string text = mark + "a\r\n\r\nb\rc\n\n" + mark + "d";
  const std::string raw = "[" + mark + "a\r][\r][b\rc][][" + mark + "d]";
  for (std::size_t chunk_bytes = 1; chunk_bytes <= text.size(); ++chunk_bytes) {
    EXPECT_EQ(split(text, chunk_bytes), "[a][][b][c][][d]");
    EXPECT_EQ(split(text, chunk_bytes, true), raw);
    EXPECT_EQ(split(mark, chunk_bytes), "");
    EXPECT_EQ(split("a\r\n", chunk_bytes), "[a]");
    EXPECT_EQ(split("12345678\n123456789", chunk_bytes), "[12345678]line 2 is longer than 8 bytes");
    EXPECT_TRUE(split("a\n\xFF\xFEz", chunk_bytes).starts_with("[a]line 2 is UTF-16"));
  }
}

}  // namespace braid::broker::text_encoding_test
