// The copying of groups, on a scripted source and clock.
#include "broker/mirror/groups/group_rounds.h"

#include <gtest/gtest.h>

#include <chrono>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/testing/scripted_groups.h"

namespace braid::broker::group_rounds_test {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

Failure failure_of(ErrorCode code) { return client::require_no_error("fetch", code).error(); }

class GroupCopy : public testing::Test, protected GroupCopyWorld {
 protected:
  GroupCopy() {
    add_topic("t", 2);
    add_topic("u");
  }
  std::int64_t& theirs(const std::string& id, const std::string& topic = "t", std::int32_t partition = 0) {
    return source[id].offsets[{topic, partition}];
  }
  void settle() {
    for (int i = 0; i < 3; ++i) round();
  }
  void pass(std::chrono::milliseconds time) {
    local.jump(time);
    local.expire();
  }
  void share_heartbeat_of(const std::string& id, std::int32_t epoch) {
    const std::string_view topic = "t";
    ConsumerHeartbeat heartbeat{.group_id = id, .member_id = "m", .epoch = epoch};
    heartbeat.topics = std::span(&topic, 1);
    local.settle([&](GroupOutcome& out) {
      EXPECT_EQ(share_heartbeat(local.machine().groups(), local.environment(), heartbeat, local.time(), out).error,
                ErrorCode::kNone);
    });
  }
};

TEST_F(GroupCopy, ACopyFollowsTheSourceButNotBeyondTheRecords) {
  theirs("g") = 150;
  theirs("g", "unmirrored") = 1;
  round();
  EXPECT_EQ(offset("g"), 100);
  EXPECT_EQ(status("g").offset_count, 1);
  topics["t"].end = 200;
  round();
  EXPECT_EQ(offset("g"), 150);
  restart();
  theirs("g") = 3;
  round();
  EXPECT_EQ(offset("g"), 3);
}

TEST_F(GroupCopy, ARoundWithoutChangesWritesAndConfirmsNothing) {
  theirs("g") = 5;
  source["s"] = {true, {{{"t", 0}, 7}}};
  round();
  const std::size_t written = local.log().size();
  restart();
  local.jump(1h);
  round(true);
  EXPECT_EQ(local.log().size(), written);
  EXPECT_EQ(confirmation_count, 1);
}

TEST_F(GroupCopy, ALocalCommitStaysUntilTheSourcePassesItOrIsReset) {
  theirs("g") = 5;
  round();
  local.commit(9);
  restart();
  round();
  EXPECT_EQ(offset("g"), 9);
  theirs("g") = 12;
  round();
  EXPECT_EQ(offset("g"), 12);
  local.commit(20);
  theirs("g") = 2;
  round();
  EXPECT_EQ(offset("g"), 2);
}

TEST_F(GroupCopy, ARewindOutlastsRestartsUntilTheSourceChanges) {
  theirs("g") = 5;
  source["s"] = {true, {{{"t", 0}, 5}}};
  round();
  local.commit(1);
  local.commit(2);
  set_starts("s", {{{"t", 0}, 2}});
  restart();
  settle();
  EXPECT_EQ(offset("g"), 2);
  EXPECT_EQ(offset("s"), 2);
  theirs("s") = 6;
  round();
  EXPECT_EQ(offset("s"), 6);
  restart();
  theirs("g") = 6;
  round();
  EXPECT_EQ(offset("g"), 6);
}

TEST_F(GroupCopy, AShareGroupThatBeganHereBeforeItsCopyGetsTheOpenJobs) {
  share_heartbeat_of("s", kJoinEpoch);
  choose_start("s", {"t", 0}, 100);
  choose_start("s", {"t", 1}, 100);
  source["s"] = {true, {{{"t", 0}, 40}}};
  restart();
  settle();
  EXPECT_NE(status("s").error.message.find("may have skipped open jobs"), std::string::npos);
  share_heartbeat_of("s", kLeaveEpoch);
  round();
  EXPECT_EQ(offset("s"), 40);
  EXPECT_EQ(offset("s", "t", 1), 0);
  choose_start("s", {"t", 0}, 70);
  restart();
  settle();
  EXPECT_EQ(offset("s"), 70);
  EXPECT_TRUE(status("s").error.empty());
}

TEST_F(GroupCopy, AGroupWithMembersIsLeftAloneAndNamedIfItFallsBehind) {
  theirs("g") = 5;
  round();
  local.settled_member();
  round();
  EXPECT_EQ(status("g").state(), MirrorGroupState::kMoved);
  theirs("g") = 6;
  round(true);
  EXPECT_EQ(offset("g"), 5);
  EXPECT_EQ(status("g").error.cause, MirrorCause::kGroupActive);
  EXPECT_TRUE(rounds.is_complete());
}

TEST_F(GroupCopy, OffsetsOfAViewAreCopiedIfTheSourceHasTheSameView) {
  add_topic("paid", 2, "t");
  add_topic("other", 2, "t");
  topics["other"].is_other_view = true;
  theirs("g", "paid") = 150;
  theirs("g", "other") = 4;
  round(true);
  EXPECT_EQ(offset("g", "paid"), 100);
  EXPECT_EQ(offset("g", "other"), -1);
  EXPECT_EQ(status("g").error.cause, MirrorCause::kNameConflict);
  source["g"].errors[{"paid", 0}] = ErrorCode::kUnstableOffsetCommit;
  round(true);
  EXPECT_TRUE(rounds.topic_errors().contains("t"));
}

TEST_F(GroupCopy, CopiesAgeFromThePromotionOfTheirTopic) {
  theirs("g") = theirs("g", "u") = 5;
  round();
  local.commit(1, {}, "t", "own");
  pass(kRetention * 3);
  EXPECT_EQ(offset("g"), 5);
  EXPECT_EQ(offset("own"), -1);
  promote("t");
  restart();
  pass(0ms);
  pass(kRetention - 1ms);
  restart();
  pass(0ms);
  EXPECT_EQ(offset("g"), 5);
  pass(1ms);
  EXPECT_EQ(offset("g"), -1);
  EXPECT_EQ(offset("g", "u"), 5);
}

TEST_F(GroupCopy, CopiesOfAnEarlierReleaseAgeFromThePromotionButAreNeverDeleted) {
  rules.marks_copies = false;
  theirs("g") = theirs("deleted") = 5;
  round();
  EXPECT_FALSE(group("g").offsets.begin()->second.is_copy);
  rules.marks_copies = true;
  source.erase("deleted");
  settle();
  EXPECT_EQ(offset("deleted"), 5);
  pass(kRetention - 1ms);
  round(true);
  promote("t");
  pass(kRetention - 1ms);
  EXPECT_EQ(offset("g"), 5);
}

TEST_F(GroupCopy, CopiesOfAnEarlierReleaseFollowAResetDuringTheUpgrade) {
  topics["t"].mirror->tracks_catch_up = false;
  rules.marks_copies = false;
  theirs("g") = 10;
  round();
  restart();
  rules.marks_copies = true;
  theirs("g") = 2;
  round();
  EXPECT_EQ(offset("g"), 2);
  EXPECT_TRUE(group("g").offsets.begin()->second.is_copy);
}

TEST_F(GroupCopy, DeletionsAreFollowedAcrossARestartButNotForLocalCommits) {
  for (const char* id : {"g", "whole", "part"}) theirs(id) = theirs(id, "u") = 5;
  round();
  local.commit(5);
  restart();
  source.erase("g");
  source.erase("whole");
  source["part"].offsets.erase({"u", 0});
  round();
  EXPECT_EQ(offset("whole"), 5);
  round();
  EXPECT_FALSE(group("whole").exists);
  EXPECT_EQ(group("part").offsets.size(), 1U);
  EXPECT_EQ(offset("g"), 5);
  EXPECT_EQ(offset("g", "u"), -1);
  round();
  EXPECT_EQ(rounds.report().total(), 1);
}

TEST_F(GroupCopy, NothingIsDeletedWithoutProof) {
  add_topic("hidden");
  for (const char* id : {"unlisted", "denied", "moving", "unstable", "g"}) theirs(id) = theirs(id, "t", 1) = 5;
  theirs("promoted", "u") = theirs("blind", "hidden") = 5;
  round();
  local.leave({{local.settled_member().member_id, std::nullopt}});
  source.erase("g");
  source["unlisted"].is_listed = false;
  source["denied"] = {.is_listed = false, .failure = failure_of(ErrorCode::kGroupAuthorizationFailed)};
  source["moving"] = {.is_listed = false, .failure = failure_of(ErrorCode::kNotCoordinator)};
  source["unstable"].offsets.erase({"t", 0});
  source["unstable"].errors[{"t", 1}] = ErrorCode::kUnstableOffsetCommit;
  topics["hidden"].is_hidden = true;
  source.erase("promoted");
  round();
  after_read = [this] { promote("u"); };
  settle();
  for (const char* id : {"unlisted", "denied", "moving", "unstable", "g"}) EXPECT_EQ(offset(id), 5) << id;
  EXPECT_EQ(offset("promoted", "u"), 5);
  EXPECT_EQ(offset("blind", "hidden"), 5);
}

TEST_F(GroupCopy, AShareGroupWithoutAStartOffsetBeginsAtTheLogStart) {
  add_topic("jobs", 4);
  topics["jobs"].mirror->partitions[1] = {8, 10};
  source["s"] = {true, {{{"jobs", 0}, 40}, {{"jobs", 1}, -1}, {{"jobs", 2}, 70}}};
  source["s"].errors[{"jobs", 2}] = ErrorCode::kUnknownServerError;
  round();
  for (const auto& [index, start] : std::map<int, int>{{0, 40}, {1, 10}, {2, 0}, {3, 0}})
    EXPECT_EQ(offset("s", "jobs", index), start) << index;
  EXPECT_EQ(status("s").error.cause, MirrorCause::kSourceRefused);
  source["s"].errors = {{{"jobs", 0}, ErrorCode::kCoordinatorNotAvailable}};
  round();
  EXPECT_EQ(offset("s", "jobs", 0), 40);
  EXPECT_EQ(offset("s", "jobs", 2), 70);
  EXPECT_TRUE(rounds.topic_errors().contains("jobs"));
}

TEST_F(GroupCopy, AShareGroupIsDeletedOnlyWhereNoClientHasTouchedIt) {
  for (const char* id : {"copy", "reset", "joined"}) source[id] = {true, {{{"t", 0}, 4}, {{"u", 0}, 4}}};
  round();
  set_starts("reset", {{{"t", 0}, 9}});
  share_heartbeat_of("joined", kJoinEpoch);
  share_heartbeat_of("joined", kLeaveEpoch);
  restart();
  round();
  source.clear();
  settle();
  EXPECT_FALSE(group("copy").exists);
  EXPECT_EQ(offset("reset"), 9);
  EXPECT_EQ(offset("joined"), 4);
  EXPECT_EQ(offset("reset", "u"), -1);
}

TEST_F(GroupCopy, AGroupThatChangesItsKindReplacesItsCopyButNoLocalGroup) {
  theirs("a") = 5;
  source["b"] = source["g"] = {true, {{{"t", 0}, 4}}};
  local.commit(1);
  round();
  std::swap(source["a"], source["b"]);
  round(true);
  EXPECT_FALSE(rounds.is_complete());
  settle();
  EXPECT_TRUE(group("a").is_share);
  EXPECT_FALSE(group("b").is_share);
  EXPECT_EQ(offset("a"), 4);
  EXPECT_EQ(offset("b"), 5);
  EXPECT_EQ(offset("g"), 1);
  EXPECT_EQ(status("g").error.cause, MirrorCause::kNameConflict);
}

TEST_F(GroupCopy, ShareGroupsWaitForTheFeatureLevelAndNeedTheirFeature) {
  source["s"] = {true, {{{"t", 0}, 4}}};
  rules.marks_copies = false;
  round(true);
  EXPECT_FALSE(rounds.is_complete());
  EXPECT_NE(status("s").error.message.find("upgraded"), std::string::npos);
  rules = {.has_share_groups = false};
  round(true);
  EXPECT_EQ(status("s").error.cause, MirrorCause::kCannotCreate);
  EXPECT_FALSE(group("s").exists);
}

TEST_F(GroupCopy, AnErrorAffectsOnlyItsGroupAndIsLoggedOnce) {
  theirs("z") = 5;
  source["denied"].failure = failure_of(ErrorCode::kGroupAuthorizationFailed);
  source["broken"].failure = failure_of(ErrorCode::kUnknownServerError);
  round(true);
  EXPECT_TRUE(rounds.is_complete());
  EXPECT_EQ(logged.size(), 2U);
  EXPECT_EQ(status("denied").error.cause, MirrorCause::kNotAuthorized);
  source["moving"].failure = failure_of(ErrorCode::kNotCoordinator);
  theirs("z") = 6;
  round(true);
  EXPECT_EQ(logged.size(), 1U);
  EXPECT_FALSE(rounds.is_complete());
  EXPECT_TRUE(rounds.error().empty());
  EXPECT_EQ(rounds.report().listed.front().id, "moving");
  EXPECT_EQ(offset("z"), 6);
}

TEST_F(GroupCopy, RoundsThatFailAlikeAreNoProgress) {
  theirs("g") = 5;
  source["moving"].failure = failure_of(ErrorCode::kNotCoordinator);
  round(true);
  const std::int64_t progress = rounds.report().progress;
  EXPECT_GT(progress, 0);
  round(true);
  EXPECT_EQ(rounds.report().progress, progress);
  source["moving"].failure.reset();
  round(true);
  EXPECT_GT(rounds.report().progress, progress);
}

TEST_F(GroupCopy, TenThousandGroupsTakeTenStepsAndASmallReport) {
  for (int i = 0; i < 10'000; ++i) theirs("group-" + std::to_string(i)) = 5;
  source["group-9999"].failure = failure_of(ErrorCode::kGroupAuthorizationFailed);
  round(true);
  EXPECT_EQ(step_count, 10);
  MirrorResponse response;
  response.report.groups = rounds.report();
  response.report.merge(MirrorReport{.groups = rounds.report()});
  const protocol::Bytes encoded = encode_mirror_response(response);
  EXPECT_LT(encoded.size(), 10'000U);
  const MirrorGroupsReport groups = decode_mirror_response(encoded)->report.groups;
  EXPECT_EQ(groups.count(MirrorGroupState::kCopied), 2 * 9'999);
  EXPECT_EQ(groups.listed.size(), kMirrorGroupsListedMax);
  EXPECT_EQ(groups.listed.front().error.cause, MirrorCause::kNotAuthorized);
}

TEST(GroupRounds, ConfigurationsAreReadInTurnAndAllInARefresh) {
  GroupListing listing{.has_configs = true};
  for (std::size_t i = 0; i < 2 * kMirrorGroupConfigsPerRound; ++i) listing.groups[std::to_string(i)] = {"classic"};
  GroupRounds rounds;
  const auto read = [&](bool is_refresh) {
    std::set<std::string> ids;
    rounds.begin(is_refresh, listing, {});
    for (auto step = rounds.next_step(); !step.empty(); step = rounds.next_step())
      for (const GroupQuery& query : step)
        if (query.reads_config) ids.insert(query.id);
    return ids;
  };
  std::set<std::string> both = read(false);
  EXPECT_EQ(both.size(), kMirrorGroupConfigsPerRound);
  both.merge(read(false));
  EXPECT_EQ(both.size(), listing.groups.size());
  EXPECT_EQ(read(true), both);
  listing.configured = std::set<std::string>{"not yet a group"};
  EXPECT_EQ(read(true), *listing.configured);
}

TEST(GroupRounds, AnUnreadableConfigurationIsNamedUnlessNoKeyCouldApply) {
  GroupRounds rounds;
  rounds.begin(true, {{{"old", {"classic"}}, {"new", {"consumer"}}}, {}, true}, {});
  for (const GroupQuery& query : rounds.next_step())
    rounds.config_done(query.id, source_group_error(failure_of(ErrorCode::kGroupAuthorizationFailed)));
  const std::vector<MirrorGroupReport> named = rounds.end();
  ASSERT_EQ(named.size(), 1U);
  EXPECT_EQ(named.front().id, "new");
  EXPECT_TRUE(rounds.is_complete());
}

}  // namespace
}  // namespace braid::broker::group_rounds_test
