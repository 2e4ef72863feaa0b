#include "broker/mirror/groups/group_config_plan.h"

#include <gtest/gtest.h>

#include <vector>

namespace braid::broker::group_config_plan_test {
namespace {

/// It refuses the key "bad", and "a" without "b".
std::optional<std::string> objection(const OwnConfigs& configs) {
  if (configs.contains("bad") || (configs.contains("a") && !configs.contains("b"))) return "no";
  return std::nullopt;
}

TEST(GroupConfigPlan, KeysFollowTheSourceUnlessTheyWereChangedHere) {
  struct Case {
    const char* name;
    OwnConfigs source;
    LocalGroupConfig local;
    LocalGroupConfig wanted;
    bool has_moved = false;
  };
  const OwnConfigs none;
  const OwnConfigs one = {{"k", "1"}};
  const OwnConfigs two = {{"k", "2"}};
  const OwnConfigs own = {{"k", "own"}};
  const std::vector<Case> cases = {
      {"added", one, {none, none}, {one, one}},
      {"changed", two, {one, one}, {two, two}},
      {"removed", none, {one, one}, {none, none}},
      {"removed after the move", none, {one, one}, {one, one}, true},
      {"changed after the move", two, {one, one}, {two, two}, true},
      {"set here first", one, {own, none}, {own, none}},
      {"set here to the same value", one, {one, none}, {one, none}},
      {"changed on both sides", two, {own, one}, {own, one}},
      {"changed here and removed there", none, {own, one}, {own, none}},
      {"removed here", one, {none, one}, {none, one}},
  };
  for (const Case& each : cases) {
    const GroupConfigPlan plan = plan_group_config(each.source, each.local, each.has_moved, objection);
    EXPECT_TRUE(plan.wanted == each.wanted) << each.name;
    EXPECT_TRUE(plan.error.empty()) << each.name;
  }
}

TEST(GroupConfigPlan, ARefusedKeyIsNamedAndTheOthersAreCopied) {
  const GroupConfigPlan plan = plan_group_config({{"a", "1"}, {"b", "2"}, {"bad", "3"}}, {}, false, objection);
  EXPECT_EQ(plan.wanted.configs, (OwnConfigs{{"a", "1"}, {"b", "2"}}));
  EXPECT_EQ(plan.error.message, "cannot copy bad: no");
}

}  // namespace
}  // namespace braid::broker::group_config_plan_test
