#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tools/cli/admin/acl_selection.h"
#include "tools/cli/admin/limits.h"
#include "tools/cli/admin/lockout.h"
#include "tools/cli/admin/password.h"

namespace braid::broker {
namespace {

using enum AclOperation;

TEST(Password, LosesOnlyItsByteOrderMarkAndLineEnding) {
  for (const std::string_view content :
       {" a b ", " a b \n", " a b \r\n", " a b \r", " a b \n\n", "\xEF\xBB\xBF a b \r\n"})
    EXPECT_EQ(*password_in(content), " a b ") << content;
}

TEST(Password, IsRefusedWithTheCause) {
  const std::vector<std::pair<std::string, std::string>> cases{{"", "empty"},
                                                               {"\xEF\xBB\xBF\r\n", "empty"},
                                                               {"user\nsecret\n", "several lines"},
                                                               {"\nsecret", "several lines"},
                                                               {std::string("\xFF\xFEs\0", 4), "UTF-16"},
                                                               {"s\xE9same", "not in UTF-8"},
                                                               {std::string(kPasswordBytesMax + 1, 'x'), "longer"}};
  for (const auto& [content, cause] : cases) {
    const Outcome<std::string> password = password_in(content);
    ASSERT_TRUE(password.has_error()) << cause;
    EXPECT_NE(password.error().message.find(cause), std::string::npos) << password.error().message;
  }
}

Acl on_cluster(std::string_view principal, AclPermission permission = AclPermission::kAllow,
               std::string_view host = "*") {
  return {ResourceType::kCluster, PatternType::kLiteral, kClusterResource.name, principal, host, kAlter, permission};
}

Acl on_topic(std::string_view name, PatternType pattern = PatternType::kLiteral) {
  return {ResourceType::kTopic, pattern, name, "User:a", "*", kRead, AclPermission::kAllow};
}

/// Creates `changed`, or deletes it if it exists. Returns "!" for each lockout and "w" for each other warning.
std::string warnings_of(const std::vector<Acl>& existing, const Acl& changed, const AccessPolicy& policy) {
  AclSet before;
  for (const Acl& acl : existing) before.add(acl);
  AclSet after = before;
  if (before.contains(changed)) after.remove(changed);
  if (!before.contains(changed)) after.add(changed);
  std::string marks;
  for (const AccessWarning& each : access_warnings(before, after, {&changed, 1}, policy))
    marks += each.locks_out ? "!" : "w";
  return marks;
}

AccessPolicy policy_of(std::optional<std::string> caller, std::optional<bool> is_open) {
  return {std::move(caller), "10.0.0.1", std::set<std::string>{"User:root"}, is_open};
}

TEST(Lockout, ConcernsACallerWhoDependsOnTheAcls) {
  const Acl own = on_cluster("User:me");
  const AccessPolicy me = policy_of("User:me", false);
  EXPECT_EQ(warnings_of({own}, own, me), "!");
  EXPECT_EQ(warnings_of({own, on_cluster("User:*")}, own, me), "");
  EXPECT_EQ(warnings_of({own}, on_cluster("User:*", AclPermission::kDeny, "10.0.0.0/8"), me), "!");
  EXPECT_EQ(warnings_of({own}, on_cluster("User:*", AclPermission::kDeny, "10.0.0.2"), me), "");
  EXPECT_EQ(warnings_of({on_cluster("User:root")}, on_cluster("User:root"), policy_of("User:root", false)), "");
  EXPECT_EQ(warnings_of({own}, own, policy_of(std::nullopt, false)), "!");
}

TEST(Lockout, InfersASuperUserWhereTheBrokerHidesThem) {
  const AccessPolicy hidden{"User:me", "10.0.0.1", std::nullopt, false};
  EXPECT_EQ(warnings_of({}, on_cluster("User:other"), hidden), "");
  EXPECT_EQ(warnings_of({on_cluster("User:me")}, on_cluster("User:me"), hidden), "!");
}

TEST(Lockout, TheFirstAclClosesAnOpenResource) {
  const AccessPolicy open = policy_of("User:root", true);
  const Acl prefix = on_topic("a", PatternType::kPrefixed);
  EXPECT_EQ(warnings_of({}, on_topic("ab"), open), "!");
  EXPECT_EQ(warnings_of({prefix}, on_topic("ab"), open), "");
  EXPECT_EQ(warnings_of({on_topic("*")}, prefix, open), "");
  EXPECT_EQ(warnings_of({on_topic("a")}, prefix, open), "!");
  EXPECT_EQ(warnings_of({prefix}, prefix, open), "w");
  EXPECT_EQ(warnings_of({}, on_topic("ab"), policy_of("User:root", std::nullopt)), "w");
  EXPECT_EQ(warnings_of({}, on_topic("ab"), policy_of("User:root", false)), "");
  EXPECT_EQ(warnings_of({}, on_cluster("User:other"), policy_of("User:me", true)), "!!");
}

TEST(AclSelection, GivesEachResourceTheOperationsThatApplyToIt) {
  AclSelection selection{.principals = {"User:a"},
                         .resources = {{ResourceType::kTopic, PatternType::kLiteral, "t"},
                                       {ResourceType::kGroup, PatternType::kPrefixed, "g"}},
                         .operations = {kWrite}};
  EXPECT_TRUE(selection.to_acls().has_error());
  selection.operations = {kWrite, kRead};
  EXPECT_EQ(selection.to_acls()->size(), 3U);
  selection.operations = {kRead, kClusterAction};
  EXPECT_TRUE(selection.to_acls().has_error());
}

TEST(AclSelection, DoubtsWhatNeverMatches) {
  Acl by_name = on_topic("t");
  by_name.host = "db.example.com";
  for (const Acl& acl : {on_topic("orders*"), on_topic("*", PatternType::kPrefixed), on_topic("a,b"),
                         on_cluster("user:a"), on_cluster("User:User:a"), by_name})
    EXPECT_NE(acl_doubt(acl), "") << acl.resource_name;
  EXPECT_EQ(acl_doubt(on_topic("*")), "");
}

}  // namespace
}  // namespace braid::broker
