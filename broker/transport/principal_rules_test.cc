#include "broker/transport/principal_rules.h"

#include <gtest/gtest.h>

namespace braid::broker::principal_rules_test {
namespace {

TEST(PrincipalRules, ApplyTheFirstRuleThatMatchesTheWholeSubject) {
  struct Case {
    const char* rules;
    const char* user;
  };
  for (const Case& each : {Case{"DEFAULT", "CN=Web/1,O=Shop"},
                           {"RULE:^CN=(.*?),O=(.*)$/$1@$2/L", "web/1@shop"},
                           {"RULE:CN=Web/x/ , RULE:^.*O=(\\w{1,9})$/$1/U, DEFAULT", "SHOP"},
                           {"RULE:^CN=Web\\/(.),.*$/a\\/$1\\$$7/", "a/1$$7"},
                           {"RULE:^CN=Other$/x/,DEFAULT", "CN=Web/1,O=Shop"},
                           {"RULE:.*/app/", "appapp"},
                           {"RULE:CN=(?<name>[A-z&&[^_]]+).+/${name}/", "Web"},
                           {"", "(none)"},
                           {"RULE:^CN=Other$/x/", "(none)"}}) {
    const auto rules = PrincipalRules::parse(each.rules);
    ASSERT_TRUE(rules.has_value()) << each.rules;
    EXPECT_EQ(rules->user_name("CN=Web/1,O=Shop").value_or("(none)"), each.user) << each.rules;
  }
}

TEST(PrincipalRules, RejectWhatTheyCannotHonour) {
  for (const char* text :
       {"default", "RULE:a", "RULE:a/b", "RULE:a/b/X", "RULE:(/b/", "RULE:(?=a)/b/", "RULE:a/${name}/", "DEFAULT\\"})
    EXPECT_TRUE(PrincipalRules::parse(text).has_error()) << text;
}

}  // namespace
}  // namespace braid::broker::principal_rules_test
