// Consumer groups with simulated clients of both protocols. Error codes are compared with Kafka's in
// compat-tests/side_by_side; these tests cover time, reloads and what the clients believe they own.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>

#include "broker/coordinator/groups/embedded_protocol.h"
#include "broker/testing/test_world.h"

namespace braid::broker::consumer_groups_test {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

constexpr std::array<std::string_view, 2> kTopics = {"t", "u"};

/// A client that sends all its fields in every heartbeat.
struct Consumer {
  std::string id;
  std::optional<std::string> instance = {};
  std::size_t topic_count = 1;
  std::int32_t epoch = kJoinEpoch;
  std::vector<ConsumedPartition> owned = {};

  ConsumerHeartbeatResult send(GroupWorld& world) const {
    const ConsumerHeartbeat request{.group_id = "g",
                                    .member_id = id,
                                    .epoch = epoch,
                                    .instance_id = instance,
                                    .rebalance_timeout = 20s,
                                    .topics = std::span(kTopics).first(topic_count),
                                    .owned = owned};
    ConsumerHeartbeatResult result;
    world.settle(
        [&](GroupOutcome& out) { result = world.machine().consumers().heartbeat(request, world.time(), out); });
    return result;
  }
  /// Acts on the response. After an error or a leave, the next heartbeat joins.
  ErrorCode beat(GroupWorld& world) {
    const ConsumerHeartbeatResult result = send(world);
    epoch = std::max(result.epoch, kJoinEpoch);
    owned.clear();
    for (const auto& [topic, indexes] : result.assignment.value_or(PartitionsByTopic()))
      for (const std::int32_t index : indexes) owned.push_back({topic, index});
    return result.error;
  }
  void leave(GroupWorld& world) {
    epoch = instance ? kStaticLeaveEpoch : kLeaveEpoch;
    beat(world);
  }
};

TEST(ConsumerGroupTopics, AreNotLookedUpAgainAfterAnotherTopicHasChanged) {
  GroupWorld world;
  world.environment().set_topic("t", 1);
  Consumer consumer{"a"};
  for (int i = 0; i < 2; ++i) ASSERT_EQ(consumer.beat(world), ErrorCode::kNone);
  world.environment().set_topic("other", 1);
  world.environment().lookup_count = 0;
  consumer.beat(world);
  EXPECT_EQ(world.environment().lookup_count, 0U);
  world.environment().set_topic("t", 2);
  consumer.beat(world);
  EXPECT_EQ(consumer.owned.size(), 2U);
}

TEST(ConsumerGroupTopics, AreHashedOnceForAJoin) {
  GroupWorld world;
  world.environment().set_topic("t", 1);
  Consumer consumer{"a"};
  world.environment().lookup_count = 0;
  ASSERT_EQ(consumer.beat(world), ErrorCode::kNone);
  EXPECT_EQ(world.environment().lookup_count, 4U) << "for the hash, twice for the target, and to reconcile";
  world.environment().lookup_count = 0;
  ASSERT_EQ(consumer.beat(world), ErrorCode::kNone);
  EXPECT_EQ(world.environment().lookup_count, 0U);
}

/// An eager classic consumer of "t".
TestMember classic_consumer(const std::string& id = "") {
  return {.id = id, .protocols = {{"range", std::string("\0\0\0\0\0\1\0\1t\xff\xff\xff\xff", 13)}}};
}

class ConsumerGroups : public testing::Test {
 protected:
  GroupState state() { return world.machine().groups().summarize("g").state; }
  void converge(std::span<Consumer> consumers) {
    for (int round = 0; round < 5; ++round)
      for (Consumer& consumer : consumers) consumer.beat(world);
  }
  /// A classic group whose only member owns all of "t".
  JoinAnswer start_classic_group() {
    const Ticket ticket = world.join(classic_consumer());
    world.advance(0ms);
    const JoinAnswer& joined = world.joined(ticket);
    const auto all = encode_assignment({{topic, {0, 1, 2, 3}}}, {{}, {{"range", {}}}}, world.environment());
    world.sync(joined, {{joined.member_id, GroupWorld::text(all)}});
    return joined;
  }
  void expect_reload_changes_nothing() {
    const StoredConsumerGroup before = world.machine().find_consumer_group("g")->stored();
    world.restart();
    const StoredConsumerGroup& after = world.machine().find_consumer_group("g")->stored();
    const auto same = [](const auto& left, const auto& right) {
      const auto fields = [](const ConsumerMember& of) { return std::tie(of.id, of.profile, of.target, of.current); };
      return fields(left.second) == fields(right.second);
    };
    EXPECT_TRUE(std::ranges::equal(before.members, after.members, same));
    EXPECT_EQ(std::tie(before.epoch, before.target_epoch, before.metadata_hash),
              std::tie(after.epoch, after.target_epoch, after.metadata_hash));
  }

  GroupWorld world;
  protocol::Uuid topic = world.environment().set_topic("t", 4);
  std::array<Consumer, 2> pair = {Consumer{"a"}, Consumer{"b"}};
  Consumer& a = pair[0];
  Consumer& b = pair[1];
};

class RandomConsumers : public ConsumerGroups, public testing::WithParamInterface<unsigned> {};

TEST_P(RandomConsumers, NeverShareAPartitionAndConverge) {
  std::mt19937 random(GetParam());
  std::array<Consumer, 5> consumers = {{{"a"}, {"b"}, {"c"}, {"d", "i"}, {"e", "j"}}};
  const auto all_owned = [&] {
    std::multiset<ConsumedPartition> all;
    for (const Consumer& each : consumers) all.insert(each.owned.begin(), each.owned.end());
    return all;
  };
  std::int32_t partition_count = 4;
  consumers[0].beat(world);
  for (int step = 0; step < 300; ++step) {
    Consumer& consumer = consumers[random() % consumers.size()];
    const auto action = random() % 20;
    if (action == 0) {
      consumer.leave(world);
      consumer.id += '+';
    }
    if (action == 1) consumer.topic_count = random() % 3;
    if (action == 2) world.environment().set_topic("t", ++partition_count);
    if (action == 3) world.environment().set_topic("u", 3);
    if (action == 4) world.environment().delete_topic("u");
    if (action == 5) expect_reload_changes_nothing();
    if (action == 6) consumer.send(world);  // the response is lost
    if (action > 6) consumer.beat(world);
    const auto all = all_owned();
    ASSERT_TRUE(std::ranges::adjacent_find(all) == all.end()) << "step " << step;
  }
  for (Consumer& consumer : consumers) consumer.topic_count = 1;
  converge(consumers);
  EXPECT_EQ(state(), GroupState::kStable);
  EXPECT_EQ(std::ssize(all_owned()), partition_count);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomConsumers, testing::Range(0U, 5U));

TEST_F(ConsumerGroups, AStableGroupWritesNothingAndASilentMemberIsRemovedAlsoAfterAReload) {
  converge(pair);
  const std::size_t record_count = world.log().size();
  world.restart();
  world.advance(44s);
  a.beat(world);
  EXPECT_EQ(world.log().size(), record_count);
  world.advance(1s);
  a.beat(world);
  EXPECT_EQ(a.owned.size(), 4U);
  EXPECT_EQ(b.beat(world), ErrorCode::kUnknownMemberId);
}

TEST_F(ConsumerGroups, AMemberThatDoesNotRevokeIsRemovedAtItsRebalanceTimeout) {
  a.beat(world);
  for (int second = 0; second < 20; ++second) {
    b.beat(world);
    ASSERT_EQ(a.send(world).error, ErrorCode::kNone);
    ASSERT_TRUE(b.owned.empty());
    world.advance(1s);
  }
  b.beat(world);
  EXPECT_EQ(b.owned.size(), 4U);
}

TEST_F(ConsumerGroups, TheAssignmentIntervalDelaysTheNextTarget) {
  world.environment().group_timing.assignment_interval = 1s;
  converge(pair);
  EXPECT_EQ(state(), GroupState::kAssigning);
  world.advance(1s);
  converge(pair);
  EXPECT_EQ(b.owned.size(), 2U);
}

TEST_F(ConsumerGroups, OffsetsExpireOnlyWithoutASubscriberAndThenTheGroupDoes) {
  world.commit(1);
  world.commit(2, {}, "other");
  world.jump(24h * 8);
  a.beat(world);
  world.expire();
  EXPECT_EQ(world.committed(), 1);
  EXPECT_EQ(world.committed("other"), std::nullopt);
  a.leave(world);
  world.expire();
  EXPECT_EQ(state(), GroupState::kDead);
  EXPECT_EQ(world.machine().durable().live_records().bytes(), 0);
}

TEST_F(ConsumerGroups, AClassicGroupIsUpgradedAndDowngradedWithoutSharingAPartition) {
  JoinAnswer classic = start_classic_group();
  ASSERT_EQ(a.beat(world), ErrorCode::kNone);
  EXPECT_TRUE(a.owned.empty());
  expect_reload_changes_nothing();
  EXPECT_EQ(world.heartbeat(classic), ErrorCode::kRebalanceInProgress);
  classic = world.joined(world.join(classic_consumer(classic.member_id)));
  const auto assignment = decode_assignment(world.synced(world.sync(classic)).assignment, world.environment());
  a.beat(world);
  EXPECT_EQ(assignment->partitions, (std::vector<ConsumedPartition>{{topic, 0}, {topic, 1}}));
  EXPECT_EQ(a.owned, (std::vector<ConsumedPartition>{{topic, 2}, {topic, 3}}));

  a.leave(world);
  EXPECT_EQ(world.machine().groups().summarize("g").type, GroupType::kClassic);
  EXPECT_TRUE(world.machine().durable().find("g")->records.empty());
  EXPECT_EQ(world.heartbeat(classic), ErrorCode::kRebalanceInProgress);
  world.restart();
  EXPECT_EQ(world.heartbeat(classic), ErrorCode::kRebalanceInProgress) << "half of the partitions have no owner";
}

TEST_F(ConsumerGroups, AClassicMemberThatDoesNotRejoinIsRemoved) {
  const JoinAnswer classic = start_classic_group();
  for (int second = 0; second < 60; second += 5) {
    a.beat(world);
    ASSERT_EQ(world.heartbeat(classic), ErrorCode::kRebalanceInProgress);
    world.advance(5s);
  }
  EXPECT_EQ(world.heartbeat(classic), ErrorCode::kUnknownMemberId);
}

TEST_F(ConsumerGroups, TheMigrationPolicyAndTheSizeLimitLeaveAClassicGroupUnchanged) {
  start_classic_group();
  world.settings().consumer = {.allows_upgrade = false};
  EXPECT_EQ(a.beat(world), ErrorCode::kGroupIdNotFound);
  world.settings().consumer = {.size_max = 1};
  EXPECT_EQ(a.beat(world), ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(world.state(), GroupState::kStable);
  EXPECT_EQ(world.log().size(), 1U);
}

TEST_F(ConsumerGroups, WithoutADowngradeTheLastClassicMemberTakesOver) {
  world.settings().consumer.allows_downgrade = false;
  JoinAnswer classic = start_classic_group();
  a.beat(world);
  classic = world.joined(world.join(classic_consumer(classic.member_id)));
  world.sync(classic);
  a.leave(world);
  ASSERT_EQ(world.heartbeat(classic), ErrorCode::kRebalanceInProgress);
  world.join(classic_consumer(classic.member_id));
  EXPECT_EQ(world.machine().find_consumer_group("g")->find(classic.member_id)->current.assigned.size(), 4U);
}

TEST_F(ConsumerGroups, ALoadDeletesTheOffsetsOfARecreatedTopic) {
  world.settings().stores_topic_ids = true;
  const protocol::Uuid other = world.environment().set_topic("u", 1);
  world.commit({"g", {}, std::nullopt, false, {{"t", 0, 5, -1, "", topic}, {"u", 0, 6, -1, "", other}}});
  world.environment().delete_topic("t");
  world.environment().set_topic("t", 4);
  world.restart();
  world.settle([&](GroupOutcome& out) { world.machine().remove_unknown_topics(out); });
  EXPECT_EQ(world.committed("t"), std::nullopt);
  EXPECT_EQ(world.committed("u"), 6);
}

}  // namespace
}  // namespace braid::broker::consumer_groups_test
