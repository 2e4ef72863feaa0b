#include "storage/inspect/json_row.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace braid::storage::json_row_test {

TEST(JsonRow, IsValidJsonForAnyKeysAndBytes) {
  JsonRow row;
  EXPECT_EQ(row.line(), "{}");
  row.number("a\"", UINT64_MAX);
  row.bytes("b", protocol::as_bytes("\n"));
  row.bytes("c", protocol::as_bytes("\xff"));
  row.bytes("d", std::nullopt);
  EXPECT_EQ(row.line(), R"({"a\"":18446744073709551615,"b":"\u000a","c_hex":"ff","d":null})");
}

}  // namespace braid::storage::json_row_test
