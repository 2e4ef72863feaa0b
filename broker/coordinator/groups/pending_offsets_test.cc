#include <gtest/gtest.h>

#include "broker/testing/test_world.h"

namespace braid::broker::pending_offsets_test {
namespace {

constexpr OffsetKey kKey{"g", "t", 0};
constexpr std::int64_t kProducer = 7;

class PendingOffsets : public testing::Test {
 protected:
  void replay(const GroupRecord& record, std::int64_t producer = protocol::kNoProducerId) {
    ASSERT_TRUE(world.machine().replay(record.key, record.value_view(), {next_offset++, 0}, producer).has_value());
  }
  void commit(std::int64_t offset, std::int64_t producer = protocol::kNoProducerId) {
    replay(record_of_offset(kKey, {offset, -1, ""}), producer);
  }
  const DurableGroups& durable() { return world.machine().durable(); }

  GroupWorld world;
  std::int64_t next_offset = 0;
};

TEST_F(PendingOffsets, TakeEffectAtTheirOwnCommitMarkerAndKeepTheirPlaceInTheLog) {
  commit(10);
  commit(20, kProducer);
  commit(30, kProducer + 1);
  world.machine().end_transaction(kProducer + 1, false);
  EXPECT_EQ(world.committed(), 10);
  EXPECT_TRUE(durable().has_pending("g", "t", 0));
  EXPECT_FALSE(durable().has_pending("g", "t", 1));
  world.machine().end_transaction(kProducer, true);
  EXPECT_EQ(world.committed(), 20);
  EXPECT_FALSE(durable().has_pending("g", "t", 0));
  EXPECT_EQ(durable().live_records().first()->offset, 1);
}

TEST_F(PendingOffsets, LeaveNothingAfterAnAbort) {
  commit(20, kProducer);
  world.machine().end_transaction(kProducer, false);
  EXPECT_TRUE(durable().groups().empty());
  EXPECT_EQ(durable().live_records().bytes(), 0);
}

TEST_F(PendingOffsets, LoseToALaterRecord) {
  commit(20, kProducer);
  commit(30);
  world.machine().end_transaction(kProducer, true);
  EXPECT_EQ(world.committed(), 30);
}

TEST_F(PendingOffsets, AreNotOverriddenByRewritingOrExpiry) {
  commit(10);
  commit(20, kProducer);
  for (const GroupRecord& copy : durable().oldest(1'000)) replay(copy);
  world.expire();
  world.machine().end_transaction(kProducer, true);
  EXPECT_EQ(world.committed(), 20);
  EXPECT_EQ(durable().oldest(1'000).size(), 1U);
}

TEST_F(PendingOffsets, AreDeletedWithTheirTopicGroupOrOffset) {
  using Deletion = void (*)(GroupMachine&, GroupOutcome&);
  const std::map<std::string, Deletion> deletions = {
      {"topic", [](GroupMachine& machine, GroupOutcome& out) { machine.remove_topic("t", {}, out); }},
      {"load", [](GroupMachine& machine, GroupOutcome& out) { machine.remove_unknown_topics(out); }},
      {"group", [](GroupMachine& machine, GroupOutcome& out) { machine.remove_group("g", out); }},
      {"offset",
       [](GroupMachine& machine, GroupOutcome& out) { machine.offsets().delete_offsets("g", {{"t", 0}}, out); }}};
  for (const auto& deletion : deletions) {
    commit(20, kProducer);
    world.settle([&](GroupOutcome& out) { deletion.second(world.machine(), out); });
    world.machine().end_transaction(kProducer, true);
    EXPECT_FALSE(world.committed()) << deletion.first;
    world.expire();
    EXPECT_TRUE(durable().groups().empty()) << deletion.first;
  }
}

}  // namespace
}  // namespace braid::broker::pending_offsets_test
