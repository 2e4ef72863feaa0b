// Fetch sessions as a client sees them (KIP-227).
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/runtime/spawn.h"
#include "broker/testing/test_fetches.h"

namespace braid::broker::fetch_sessions_test {
namespace {

using protocol::ErrorCode;

TEST(FetchSessions, LetEveryPartitionMoveOnWhereAnswersAreSmall) {
  constexpr std::int32_t kPartitions = 20;
  TestNode node;
  create_topic(node, "t", kPartitions);
  Asking asking{.session_epoch = 0, .bytes_max = 2500};  // two batches an answer
  for (std::int32_t partition = 0; partition < kPartitions; ++partition) {
    for (int i = 0; i < 10; ++i) store(node, {std::string(1000, 'x')}, partition);
    asking.partitions.push_back({.partition = partition, .bytes_max = 1500});
  }
  std::map<std::int32_t, std::int64_t> read;
  for (int round = 1; round <= 60; ++round) {
    const Answered answered = fetch(node, asking);
    ASSERT_EQ(answered.error, ErrorCode::kNone);
    asking.session_id = answered.session_id;
    asking.session_epoch = round;
    asking.partitions.clear();
    for (const auto& [partition, told] : answered.partitions) {
      if (told.values.empty()) continue;
      read[partition] += static_cast<std::int64_t>(told.values.size());
      asking.partitions.push_back({.partition = partition, .offset = read[partition], .bytes_max = 1500});
    }
  }
  ASSERT_EQ(read.size(), 20U) << "nobody starves";
  const auto [least, most] =
      std::ranges::minmax_element(read, {}, &std::pair<const std::int32_t, std::int64_t>::second);
  EXPECT_LE(most->second, 2 * least->second);
}

TEST(FetchSessions, TellOnlyWhatChangedAndLeaveOutWhatIsForgotten) {
  TestNode node;
  create_topic(node, "t", 3);
  const Answered first =
      fetch(node, {.partitions = {{.partition = 0}, {.partition = 1}, {.partition = 2}}, .session_epoch = 0});
  ASSERT_NE(first.session_id, 0);
  EXPECT_EQ(first.partitions.size(), 3U);
  const std::int32_t id = first.session_id;
  EXPECT_TRUE(fetch(node, {.session_id = id, .session_epoch = 1}).partitions.empty());
  store(node, {"a"}, 1);
  store(node, {"b"}, 2);
  const Answered third = fetch(node, {.session_id = id, .session_epoch = 2, .forgotten = {2}});
  ASSERT_EQ(third.partitions.size(), 1U);
  EXPECT_EQ(third.partitions.at(1).values, std::vector<std::string>{"a"});
  const Answered moved =
      fetch(node, {.partitions = {{.partition = 1, .offset = 1}}, .session_id = id, .session_epoch = 3});
  EXPECT_EQ(moved.error, ErrorCode::kNone);
  EXPECT_TRUE(moved.partitions.empty() || moved.partitions.at(1).values.empty());
}

TEST(FetchSessions, BeginWithNothingAndForgetNothingInAFullFetch) {
  TestNode node;
  create_topic(node, "t");
  const Answered empty = fetch(node, {.session_epoch = 0});
  ASSERT_NE(empty.session_id, 0);
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .session_id = empty.session_id, .session_epoch = 1}).partitions.size(),
            1U);
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .session_epoch = -1, .forgotten = {0}}).partitions.size(), 1U);
}

TEST(FetchSessions, RefuseUnknownIdsWrongEpochsAndMixedNames) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  EXPECT_EQ(fetch(node, {.session_id = 99, .session_epoch = 1}).error, ErrorCode::kFetchSessionIdNotFound);
  const std::int32_t id = fetch(node, {.partitions = {{}}, .session_epoch = 0}).session_id;
  EXPECT_EQ(fetch(node, {.session_id = id, .session_epoch = 2}).error, ErrorCode::kInvalidFetchSessionEpoch);
  EXPECT_EQ(fetch(node, {.session_id = id, .session_epoch = 1, .version = 13, .id = topic}).error,
            ErrorCode::kFetchSessionTopicIdError);
  EXPECT_EQ(fetch(node, {.session_id = id, .session_epoch = 1}).error, ErrorCode::kNone);
  const Answered closed = fetch(node, {.partitions = {{}}, .session_id = id, .session_epoch = -1});
  EXPECT_EQ(closed.error, ErrorCode::kNone);
  EXPECT_EQ(closed.session_id, 0);
  EXPECT_EQ(fetch(node, {.session_id = id, .session_epoch = 2}).error, ErrorCode::kFetchSessionIdNotFound);
}

TEST(FetchSessions, GiveWayToTheOneThatIsAskedForInTheirPlace) {
  TestNode node;
  create_topic(node, "t");
  const std::int32_t old = fetch(node, {.partitions = {{}}, .session_epoch = 0}).session_id;
  const Answered anew = fetch(node, {.partitions = {{}}, .session_id = old, .session_epoch = 0});
  EXPECT_EQ(anew.error, ErrorCode::kNone);
  EXPECT_EQ(anew.partitions.size(), 1U);
  ASSERT_NE(anew.session_id, 0);
  EXPECT_NE(anew.session_id, old);
  EXPECT_EQ(fetch(node, {.session_id = old, .session_epoch = 1}).error, ErrorCode::kFetchSessionIdNotFound);
  EXPECT_EQ(fetch(node, {.session_id = anew.session_id, .session_epoch = 1}).error, ErrorCode::kNone);
}

TEST(FetchSessions, GoOnWithTheNextTopicOfANameAndNeverOfAnId) {
  for (const std::int16_t version : {std::int16_t{12}, std::int16_t{13}}) {
    TestNode node;
    const protocol::Uuid old = create_topic(node, "t");
    store(node, {"old"});
    store(node, {"old"});
    Asking asking{.partitions = {{.offset = 2}}, .session_epoch = 0, .version = version, .id = old};
    asking.session_id = fetch(node, asking).session_id;
    asking.partitions.clear();
    const auto next = [&] {
      ++asking.session_epoch;
      return fetch(node, asking).partitions[0];
    };
    const bool by_name = version < 13;
    ASSERT_EQ(delete_topic(node, "t"), ErrorCode::kNone);
    EXPECT_EQ(next().error, ErrorCode::kUnknownTopicOrPartition);
    create_topic(node, "t");
    store(node, {"new"});
    EXPECT_EQ(next().error, by_name ? ErrorCode::kOffsetOutOfRange : ErrorCode::kInconsistentTopicId)
        << "it begins anew";
    asking.partitions = {{.offset = 0}};
    const Told told = next();
    EXPECT_EQ(told.error, by_name ? ErrorCode::kNone : ErrorCode::kInconsistentTopicId);
    EXPECT_EQ(told.values, by_name ? std::vector<std::string>{"new"} : std::vector<std::string>{});
  }
}

TEST(FetchSessions, AWideOneIsReadAndAnsweredInSeparateTurns) {
  TestNode node;
  create_topic(node, "t");
  const auto turns_until_answer = [&](std::int32_t partition_count) {
    Asking asking;
    for (std::int32_t index = 0; index < partition_count; ++index) asking.partitions.push_back({.partition = index});
    send_fetch(node, asking);
    int turns = 0;
    for (; node.waiting_answers() == 0; ++turns) {
      bool has_run = false;
      post_to(node.node().lane.loop(), [&] { has_run = true; });
      node.run_until([&] { return has_run; });
    }
    EXPECT_EQ(std::ssize(decoded(node.answer(), asking.version).partitions), partition_count);
    return turns;
  };
  // The further partitions need one more step of planning, and exceed what is answered in the turn of its read.
  EXPECT_EQ(turns_until_answer(4100), turns_until_answer(4090) + 2);
}

}  // namespace
}  // namespace braid::broker::fetch_sessions_test
