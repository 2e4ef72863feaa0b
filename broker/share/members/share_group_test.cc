// The group and the state table over time and reloads. Error codes are compared with Kafka's in
// compat-tests/side_by_side.
#include "broker/share/members/share_group.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "broker/share/members/share_assignor.h"
#include "broker/share/state/limits.h"
#include "broker/share/state/share_state_table.h"
#include "broker/testing/test_world.h"

namespace braid::broker::share_group_test {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

class ShareGroups : public testing::Test {
 protected:
  ShareGroups() { world.environment().settings["share.max.size"] = 2; }

  ShareGroup& group() { return *world.machine().groups().find_as<ShareGroup>("g"); }
  ConsumerHeartbeatResult beat(std::string_view member, std::int32_t epoch = kJoinEpoch) {
    static constexpr std::array<std::string_view, 1> kTopics = {"t"};
    ConsumerHeartbeatResult result;
    world.settle([&](GroupOutcome& out) {
      result =
          share_heartbeat(world.machine().groups(), world.environment(),
                          {.group_id = "g", .member_id = member, .epoch = epoch, .topics = kTopics}, world.time(), out);
    });
    return result;
  }
  void finish(const std::vector<StateCall>& calls) {
    world.settle([&](GroupOutcome& out) { group().finish_calls(calls, out); });
  }
  std::vector<std::int32_t> partitions_of(std::string_view member) { return (*beat(member).assignment)[topic]; }

  GroupWorld world{GroupWorld::quick(), kShareGroupKind};
  protocol::Uuid topic = world.environment().set_topic("t", 2);
};

TEST_F(ShareGroups, OnlyPartitionsWithStateAreAssignedAndFailedCallsStayPendingOverAReload) {
  EXPECT_TRUE(partitions_of("a").empty());
  std::vector<StateCall> calls = group().pending_calls();
  calls.at(1).error = ErrorCode::kCoordinatorNotAvailable;
  finish(calls);
  EXPECT_EQ(partitions_of("a"), std::vector{0});
  world.restart();
  world.environment().set_topic("t", 3);
  beat("a");
  EXPECT_EQ(group().pending_calls().size(), 2U);
  finish(group().pending_calls());
  EXPECT_EQ(partitions_of("a"), (std::vector{0, 1, 2}));
}

TEST_F(ShareGroups, OnlyFurtherPartitionsOfAKnownTopicStartAtZero) {
  beat("a");
  for (const StateCall& call : group().pending_calls()) EXPECT_EQ(call.state.start_offset, kNoStartOffset);
  finish(group().pending_calls());
  world.environment().set_topic("t", 3);
  beat("a");
  world.restart();
  ASSERT_EQ(group().pending_calls().size(), 1U);
  EXPECT_EQ(group().pending_calls().front().state.start_offset, 0);
}

TEST_F(ShareGroups, AStableGroupWritesNothingAndASilentMemberIsRemoved) {
  beat("a");
  finish(group().pending_calls());
  beat("b");
  const std::int32_t epoch = beat("a").epoch;
  EXPECT_EQ(beat("c").error, ErrorCode::kGroupMaxSizeReached);
  const std::size_t record_count = world.log().size();
  world.restart();
  world.advance(44s);
  beat("a", epoch);
  EXPECT_EQ(world.log().size(), record_count);
  world.advance(1s);
  EXPECT_EQ(partitions_of("a").size(), 2U);
  world.advance(45s);
  EXPECT_EQ(world.machine().next_due(), std::nullopt);
}

TEST_F(ShareGroups, AChangeOfAnotherTopicLooksUpNoTopic) {
  beat("a");
  finish(group().pending_calls());
  const std::int32_t epoch = beat("a").epoch;
  const protocol::Uuid other = world.environment().set_topic("other", 1);
  world.environment().delete_topic("other");
  world.environment().lookup_count = 0;
  world.settle([&](GroupOutcome& out) { world.machine().remove_topic("other", other, out); });
  beat("a", epoch);
  EXPECT_EQ(world.environment().lookup_count, 0U);
}

TEST_F(ShareGroups, AWideGroupWritesItsDeletedTopicsTogetherOrWithTheNextHeartbeatOrLoad) {
  beat("a");
  ConsumedPartitions partitions;
  for (std::size_t number = 0; number < kShareTopicsRewrittenPerDeletionMax + 10; ++number)
    partitions.insert({world.environment().set_topic(std::to_string(number), 1), 0});
  world.settle([&](GroupOutcome& out) { group().begin_reset(partitions, out); });
  const auto remove = [&](const std::string& name) {
    const protocol::Uuid id = world.environment().set_topic(name, 1);
    world.environment().delete_topic(name);
    world.settle([&](GroupOutcome& out) { world.machine().remove_topic(name, id, out); });
    EXPECT_FALSE(group().has_state_of(id));
  };
  const auto unwritten = [&] {
    const StoredShareGroup written = read_share_group("g", world.machine().durable().find("g")->stored_records());
    return written.initializing.size() - group().stored().initializing.size();
  };
  remove("0");
  EXPECT_EQ(unwritten(), 1U);
  remove("1");
  EXPECT_EQ(unwritten(), 0U);
  remove("2");
  beat("a");
  EXPECT_EQ(unwritten(), 0U);
  remove("3");
  world.restart();
  world.settle([&](GroupOutcome& out) { world.machine().remove_unknown_topics(out); });
  EXPECT_EQ(unwritten(), 0U);
  EXPECT_EQ(group().stored().initializing.size(), partitions.size() + 1 - 4);
}

TEST_F(ShareGroups, AGroupIsDeletedOnlyAfterItsState) {
  beat("a");
  beat("a", kLeaveEpoch);
  world.expire();
  world.settle([&](GroupOutcome& out) { group().begin_deletion({topic}, out); });
  world.restart();
  EXPECT_NE(group().check_deletion(), ErrorCode::kNone);
  finish(group().pending_calls());
  world.settle([&](GroupOutcome& out) { EXPECT_EQ(world.machine().remove_group("g", out), ErrorCode::kNone); });
  EXPECT_EQ(world.machine().durable().live_records().bytes(), 0);
}

TEST(ShareAssignor, BalancesBothSidesAndMovesOnlyWhatANewMemberGets) {
  for (const std::int32_t partition_count : {1, 3, 8}) {
    std::vector<ConsumedPartition> partitions;
    partitions.reserve(8);
    for (std::int32_t index = 0; index < partition_count; ++index) partitions.push_back({{}, index});
    std::vector<ConsumedPartitions> targets;
    for (std::size_t member_count = 1; member_count <= 20; ++member_count) {
      std::vector<std::size_t> members(member_count);
      std::iota(members.begin(), members.end(), 0);
      std::vector<ConsumedPartitions> previous = targets;
      previous.emplace_back();
      targets = assign_shares({{members, partitions}}, previous);
      std::vector<std::size_t> sizes;
      std::vector<std::size_t> sharers(partitions.size());
      for (const std::size_t member : members) {
        sizes.push_back(targets[member].size());
        for (const ConsumedPartition& each : targets[member]) ++sharers[static_cast<std::size_t>(each.index)];
        EXPECT_TRUE(member + 1 == member_count || std::ranges::includes(previous[member], targets[member]));
      }
      for (const auto& counts : {sizes, sharers}) {
        EXPECT_GE(std::ranges::min(counts), 1U);
        EXPECT_LE(std::ranges::max(counts) - std::ranges::min(counts), 1U);
      }
    }
  }
}

class ShareStates : public testing::Test {
 protected:
  StateCall run(StateOperation operation, ShareState state) {
    StateCall call{operation, {"g", {}, 0}, std::move(state)};
    if (const auto record = table.decide(call, {{}, true, true, 500})) {
      EXPECT_TRUE(table.replay(record->key, record->value_view(), {}).has_value());
    }
    return call;
  }

  ShareStateTable table;
};

TEST_F(ShareStates, TheEntriesOfOneTopicAreFoundInAllGroups) {
  const auto id = [](std::uint64_t number) { return protocol::uuid_from_halves(7, number); };
  for (const char* const group : {"a", "b"}) {
    for (const std::uint64_t topic : {1U, 2U, 3U}) {
      StateCall call{StateOperation::kInitialize, {group, id(topic), 0}};
      const auto record = table.decide(call, {{}, true, true, 500});
      ASSERT_TRUE(record && table.replay(record->key, record->value_view(), {}).has_value());
    }
  }
  std::vector<CoordinatorRecord> tombstones;
  table.append_tombstones(id(2), tombstones);
  for (const CoordinatorRecord& each : std::exchange(tombstones, {}))
    ASSERT_TRUE(table.replay(each.key, std::nullopt, {}).has_value());
  EXPECT_EQ(table.entries().size(), 4U);
  for (const auto& [key, entry] : table.entries()) EXPECT_NE(key.topic, id(2));
  table.append_tombstones(id(2), tombstones);
  EXPECT_TRUE(tombstones.empty());
}

TEST_F(ShareStates, AReadFencesEarlierLeadersAndAResetFencesAll) {
  run(StateOperation::kInitialize, {.state_epoch = 1});
  run(StateOperation::kRead, {.leader_epoch = 4});
  EXPECT_EQ(run(StateOperation::kWrite, {1, 3, 10}).error, ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(run(StateOperation::kWrite, {1, 4, 10}).error, ErrorCode::kNone);
  run(StateOperation::kInitialize, {.state_epoch = 2});
  EXPECT_EQ(run(StateOperation::kSummarize, {}).state.start_offset, 10) << "a late initialization changes nothing";
  run(StateOperation::kInitialize, {.state_epoch = 2, .start_offset = 0});
  EXPECT_EQ(run(StateOperation::kWrite, {1, 4, 20}).error, ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(run(StateOperation::kSummarize, {.leader_epoch = 9}).state.leader_epoch, 9) << "no leader has read it";
}

TEST_F(ShareStates, OnlyASingleBrokersOwnResetMayHaveALowerGroupEpoch) {
  run(StateOperation::kInitialize, {.state_epoch = 5, .start_offset = 10});
  EXPECT_EQ(run(StateOperation::kInitialize, {.state_epoch = 2, .start_offset = 0}).error,
            ErrorCode::kFencedStateEpoch);
  StateCall reset{StateOperation::kInitialize, {"g", {}, 0}, {.state_epoch = 2, .start_offset = 0}};
  StateCall requested = reset;
  EXPECT_FALSE(table.decide(requested, {{}, true, false, 500}).has_value());
  reset.is_local = true;
  EXPECT_TRUE(table.decide(reset, {{}, true, false, 500}).has_value());
  EXPECT_EQ(reset.error, ErrorCode::kNone);
}

TEST_F(ShareStates, ALateWriteMovesNoRecordBackAndARewriteKeepsTheUpdates) {
  using enum DeliveryState;
  run(StateOperation::kInitialize, {.start_offset = 0});
  run(StateOperation::kRead, {});
  run(StateOperation::kWrite, {0, 0, 2, 0, {{4, 6, kAcknowledged, 1}}});
  run(StateOperation::kWrite, {0, 0, 1, 0, {{1, 8, kAvailable, 2}}});
  const std::vector<StateBatch> expected = {{2, 3, kAvailable, 2}, {4, 6, kAcknowledged, 1}, {7, 8, kAvailable, 2}};
  EXPECT_EQ(run(StateOperation::kRead, {}).state.batches, expected);

  ShareStateTable trimmed;
  for (const CoordinatorRecord& record : table.oldest(1, {}))
    ASSERT_TRUE(trimmed.replay(record.key, record.value_view(), {}).has_value());
  EXPECT_EQ(trimmed.entries().begin()->second.state.batches, expected);
}

}  // namespace
}  // namespace braid::broker::share_group_test
