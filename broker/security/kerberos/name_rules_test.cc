#include "broker/security/kerberos/name_rules.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "broker/config/value.h"

namespace braid::broker {
namespace name_rules_test {
namespace {

/// The user name, or the message of the failure.
std::string mapped(std::string_view rules, std::string_view principal) {
  const auto parsed = KerberosNameRules::parse(split_list(rules), "SHOP.TEST");
  if (parsed.has_error()) return parsed.error().message;
  const Outcome<std::string> name = parsed->user_name(principal);
  return name.has_value() ? *name : name.error().message;
}

TEST(KerberosNameRulesTest, TheFirstMatchingRuleGivesTheName) {
  EXPECT_EQ(mapped("DEFAULT", "kafka/one.shop.test@SHOP.TEST"), "kafka");
  EXPECT_EQ(mapped("RULE:[1:$1@$0](.*@AD.TEST)s/@.*///L,DEFAULT", "Alice@AD.TEST"), "alice");
  EXPECT_EQ(mapped("RULE:[1:$1@$0](.*@AD.TEST)s/@.*///L,DEFAULT", "Alice@SHOP.TEST"), "Alice");
  EXPECT_EQ(mapped("RULE:[1:one],RULE:[2:$2.$1]/U", "a/b@X"), "B.A");
  EXPECT_EQ(mapped("RULE:[1:$1]s/a/o/", "banana@X"), "bonana");
  EXPECT_EQ(mapped("RULE:[1:$1]s/a/o/g", "banana@X"), "bonono");
}

TEST(KerberosNameRulesTest, AFailureNamesItsCause) {
  struct Case {
    std::string_view rules;
    std::string_view principal;
    std::string_view cause;
  };
  for (const Case& given :
       {Case{"DEFAULT", "alice@OTHER.TEST", "no rule matches"},
        Case{"DEFAULT", "a/b/c@SHOP.TEST", "it must be NAME@REALM"}, Case{"DEFAULT", "admin\\/x@SHOP.TEST", "escaped"},
        Case{"RULE:[1:$1@$0],DEFAULT", "alice@SHOP.TEST", "has / or @"},
        Case{"RULE:[1:$1]s/.*//,DEFAULT", "alice@SHOP.TEST", "is empty"},
        Case{"RULE:[1:$2]", "alice@SHOP.TEST", "must name the realm"},
        Case{"RULE:[1:$1]s/a/$1/", "alice@SHOP.TEST", "must name a group"},
        Case{"RULE:[1:$1]((a|b).*)", "alice@SHOP.TEST", "no ) in the pattern"}})
    EXPECT_NE(mapped(given.rules, given.principal).find(given.cause), std::string::npos) << given.cause;
}

}  // namespace
}  // namespace name_rules_test
}  // namespace braid::broker
