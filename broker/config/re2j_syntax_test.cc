#include "broker/config/re2j_syntax.h"

#include <gtest/gtest.h>

namespace braid::broker::re2j_syntax_test {
namespace {

TEST(Re2jSyntax, NamedGroupsAreRewritten) {
  EXPECT_EQ(from_re2j_syntax("(?<env>dev|prod)-(?P<old>a)(?<rest>.*)"), "(?P<env>dev|prod)-(?P<old>a)(?P<rest>.*)");
  EXPECT_EQ(from_re2j_syntax(R"(\\(?<a>[[:^digit:]\]])\Q[\E[[:](?<b>c))"),
            R"(\\(?P<a>[[:^digit:]\]])\Q[\E[[:](?P<b>c))");
}

TEST(Re2jSyntax, TextThatOpensNoNamedGroupIsUnchanged) {
  for (const char* const pattern : {R"(\(?<a>)", "[(?<a>]", "[](?<a>]", "[^](?<a>]", "[[:alpha:](?<a>]", R"([\](?<a>])",
                                    R"(\Q(?<a>\E)", R"(\Q(?<a>)", "(?<=a)", "(?<!a)", R"([(?<\)", ""})
    EXPECT_EQ(from_re2j_syntax(pattern), pattern);
}

}  // namespace
}  // namespace braid::broker::re2j_syntax_test
