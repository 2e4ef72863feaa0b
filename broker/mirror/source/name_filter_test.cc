#include "broker/mirror/source/name_filter.h"

#include <gtest/gtest.h>

namespace braid::broker::name_filter_test {

using Names = std::vector<std::string_view>;

Outcome<NameFilter> filter_of(const std::string& included, const std::string& excluded = "") {
  Config config;
  config.set({"mirror.groups", included, ConfigOrigin::kCommandLine, "--override"});
  config.set({"mirror.groups.exclude", excluded, ConfigOrigin::kCommandLine, "--override"});
  return NameFilter::load(config, "mirror.groups");
}

TEST(NameFilter, CommasAtTheTopLevelSeparatePatterns) {
  const std::pair<std::string_view, Names> cases[] = {
      {"a,b", {"a", "b"}},
      {" orders ,\tusers\n", {"orders", "users"}},
      {",a,, ,b,", {"a", "b"}},
      {" , ", {}},
      {"my group, a|b", {"my group", "a|b"}},
      {"a{1,3},b{2,}", {"a{1,3}", "b{2,}"}},
      {"[a,b],[^,]+,c", {"[a,b]", "[^,]+", "c"}},
      {"[],],[^],],c", {"[],]", "[^],]", "c"}},
      {"[a[b],],c", {"[a[b],]", "c"}},
      {"[({],c,[)}]", {"[({]", "c", "[)}]"}},
      {"(a,b|[)],),c", {"(a,b|[)],)", "c"}},
      {R"(a\,b,c\\,d)", {R"(a\,b)", R"(c\\)", "d"}},
      {R"(\[,\(,\{,[\],],a)", {R"(\[)", R"(\()", R"(\{)", R"([\],])", "a"}},
      {R"(\Q[,\\E,\Qa,b )", {R"(\Q[,\\E)", R"(\Qa,b )"}},
      {R"(a\ , \ b)", {R"(a\ )", R"(\ b)"}},
      {"a,?b,c,+,d,{2}", {"a,?b", "c,+", "d,{2}"}},
      {"a],b},c", {"a]", "b}", "c"}},
      {"a,\\", {"a", "\\"}},
      {"\\Q", {"\\Q"}},
  };
  for (const auto& [list, patterns] : cases) EXPECT_EQ(split_patterns(list), patterns) << list;
}

TEST(NameFilter, ANameNeedsAWholeMatchAndNoExclusion) {
  const auto filter = filter_of("billing, shop-.*", ".*-test,shop-[0-9]{1,2}");
  ASSERT_TRUE(filter.has_value());
  for (const char* name : {"billing", "shop-eu", "shop-123"}) EXPECT_TRUE(filter->selects(name)) << name;
  for (const char* name : {"billing2", "shop-test", "shop-12", "other", ""})
    EXPECT_FALSE(filter->selects(name)) << name;
}

TEST(NameFilter, TheDefaultsSelectEverythingAndAnEmptyListNothing) {
  EXPECT_TRUE(NameFilter::load(Config(), "mirror.topics")->selects("orders"));
  EXPECT_TRUE(NameFilter::load(Config(), "mirror.topics")->unmatched({}).empty());
  EXPECT_FALSE(filter_of("")->selects("orders"));
}

TEST(NameFilter, TheDefaultSelectsNamesWithLineBreaks) {
  const auto filter = NameFilter::load(Config(), "mirror.groups");
  ASSERT_TRUE(filter.has_value());
  for (const char* name : {"billing\n", "billing\r", "a\nb", ""}) EXPECT_TRUE(filter->selects(name)) << name;
}

TEST(NameFilter, AnUnusablePatternIsNamedWithItsKey) {
  EXPECT_TRUE(filter_of("a,*").error().message.starts_with("mirror.groups=* "));
  EXPECT_TRUE(filter_of("a", "b,(c,d").error().message.starts_with("mirror.groups.exclude=(c,d "));
}

TEST(NameFilter, EachPatternThatMatchesNothingIsLoggedOnce) {
  const auto filter = filter_of("a,b,typo", "b,c,other");
  const std::vector<NamePattern> unmatched = filter->unmatched(Names{"a", "b", "c"});
  EXPECT_EQ(unmatched, (std::vector<NamePattern>{{"mirror.groups", "typo"}, {"mirror.groups.exclude", "other"}}));
  UnmatchedPatternLog warnings;
  EXPECT_EQ(warnings.warn(unmatched), 2U);
  EXPECT_EQ(warnings.warn(unmatched), 0U);
  EXPECT_EQ(warnings.warn(filter->unmatched(Names{"b", "c"})), 1U);
}

}  // namespace braid::broker::name_filter_test
