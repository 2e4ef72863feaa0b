#include "protocol/base/printable.h"

#include <gtest/gtest.h>

#include "protocol/base/control_characters.h"
#include "protocol/base/json_text.h"

namespace braid::protocol::printable_test {
namespace {

TEST(Printable, LeavesTextAsItIs) { EXPECT_EQ(printable("topic-1 caf\xC3\xA9"), "topic-1 caf\xC3\xA9"); }

TEST(Printable, ShowsControlCharactersByTheirNumber) {
  EXPECT_EQ(printable("a\x1b[31m\n\x7f"), "a\\x1b[31m\\x0a\\x7f");
}

TEST(Printable, EscapesControlCharactersBeyondAscii) {
  EXPECT_EQ(printable("\u0080\u009b31m\u009f\u00a0\u2028\u041b"),
            "\\xc2\\x80\\xc2\\x9b31m\\xc2\\x9f\u00a0\\xe2\\x80\\xa8\u041b");
}

TEST(Printable, EscapesThemInJsonAsJson) {
  EXPECT_EQ(printable_json("[\"\x7f\u009b\u2029\u041b\x9b\"]"), "[\"\\u007f\\u009b\\u2029\u041b\ufffd\"]");
  std::string written;
  JsonText(written).value(std::string_view("\x7f\u009b\u041b"));
  EXPECT_EQ(written, "\"\\u007f\\u009b\u041b\"");
}

TEST(Printable, ShowsBytesThatAreNoTextByTheirNumber) { EXPECT_EQ(printable("a\xff\xC3"), "a\\xff\\xc3"); }

}  // namespace
}  // namespace braid::protocol::printable_test
