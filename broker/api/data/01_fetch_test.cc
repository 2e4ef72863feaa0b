// Fetch as a client sees it: every partition answered, limits, the end of the log, waiting. Sessions are
// fetch_sessions_test's, epochs fetch_epochs_test's.
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_fetches.h"
#include "protocol/records/record_batch_iterator.h"
#include "protocol/testing/test_batches.h"

namespace braid::broker::fetch_test {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kLongMs = 600'000;  // a test that waits so long has failed

TEST(Fetch, AnswersEveryPartitionThatAFullFetchAsksFor) {
  TestNode node;
  create_topic(node, "t", 50);
  store(node, {"only"}, 17);
  Asking asking;
  for (std::int32_t i = 0; i < 50; ++i) asking.partitions.push_back({.partition = i});
  const Answered answered = fetch(node, asking);
  ASSERT_EQ(answered.partitions.size(), 50U);
  for (const auto& [index, told] : answered.partitions) {
    EXPECT_EQ(told.error, ErrorCode::kNone);
    EXPECT_FALSE(told.null_records);
    EXPECT_EQ(told.values.size(), index == 17 ? 1U : 0U);
    EXPECT_EQ(told.high_watermark, index == 17 ? 1 : 0);
    EXPECT_EQ(told.stable, told.high_watermark);
    EXPECT_EQ(told.start, 0);
  }
}

TEST(Fetch, BeginsWithTheBatchThatHoldsTheOffset) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a", "b", "c"});
  store(node, {"d", "e"});
  const std::vector<std::string> all = {"a", "b", "c", "d", "e"};
  const std::vector<std::string> second = {"d", "e"};
  for (std::int64_t offset = 0; offset < 5; ++offset) {
    const Told told = fetch(node, {.partitions = {{.offset = offset}}}).partitions[0];
    EXPECT_EQ(told.values, offset < 3 ? all : second) << offset;
    EXPECT_EQ(told.high_watermark, 5);
  }
}

TEST(Fetch, IsEmptyAtTheEndAndRefusedBeyondIt) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a"});
  const Told at_end = fetch(node, {.partitions = {{.offset = 1}}}).partitions[0];
  EXPECT_EQ(at_end.error, ErrorCode::kNone);
  EXPECT_TRUE(at_end.values.empty());
  EXPECT_FALSE(at_end.null_records);
  for (const std::int64_t offset : {std::int64_t{2}, std::int64_t{-1}, std::int64_t{1} << 62}) {
    const Told told = fetch(node, {.partitions = {{.offset = offset}}}).partitions[0];
    EXPECT_EQ(told.error, ErrorCode::kOffsetOutOfRange) << offset;
    EXPECT_EQ(told.high_watermark, -1);
    EXPECT_EQ(told.start, -1);
  }
}

TEST(Fetch, GivesTheFirstBatchWholeWhateverTheLimits) {
  TestNode node;
  create_topic(node, "t", 2);
  const std::string large(100'000, 'x');
  store(node, {large}, 0);
  store(node, {large}, 0);
  store(node, {large}, 1);
  const Answered answered = fetch(
      node,
      {.partitions = {{.partition = 0, .bytes_max = 1000}, {.partition = 1, .bytes_max = 1000}}, .bytes_max = 1000});
  EXPECT_EQ(answered.partitions.at(0).values.size(), 1U);
  EXPECT_TRUE(answered.partitions.at(1).values.empty()) << "only the first partition may go beyond";
}

TEST(Fetch, GivesNothingThatIsNotDurable) {
  NarrowStore disk;
  TestNode node({}, &disk);
  create_topic(node, "t");
  store(node, {"a"});
  disk.stuck_at = disk.progress().synced.value;
  ASSERT_TRUE(std::holds_alternative<NoReply>(node.exchange(produce_frame(batch_of_values({"b"}), {.acks = 0}))));
  ASSERT_TRUE(disk.write_out({}).has_value());  // it could be read
  for (std::int64_t offset = 0; offset <= 2; ++offset) {
    const Told told = fetch(node, {.partitions = {{.offset = offset}}}).partitions[0];
    EXPECT_EQ(told.error, ErrorCode::kNone) << offset;
    EXPECT_EQ(told.values, offset == 0 ? std::vector<std::string>{"a"} : std::vector<std::string>{}) << offset;
    EXPECT_EQ(told.high_watermark, 1) << offset;
    EXPECT_EQ(told.stable, 1) << offset;
  }
  disk.stuck_at = -1;
  store(node, {"c"});
  const Told last = fetch(node, {.partitions = {{.offset = 2}}, .wait_ms = kLongMs}).partitions[0];
  EXPECT_EQ(last.values, std::vector<std::string>{"c"});
  EXPECT_EQ(fetch(node, {.partitions = {{}}}).partitions[0].values, (std::vector<std::string>{"a", "b", "c"}));
}

TEST(Fetch, TellsOfDeletedRecordsOnlyWhenThatIsDurable) {
  NarrowStore disk;
  TestNode node({}, &disk);
  const protocol::Uuid topic = create_topic(node, "t");
  store(node, {"a"});
  store(node, {"b"});
  disk.stuck_at = disk.progress().synced.value;
  ASSERT_TRUE(disk.trim(*disk.find(topic, storage::QueueId{0}), storage::Offset{1}).has_value());
  const Told before = fetch(node, {.partitions = {{}}}).partitions[0];
  EXPECT_EQ(before.error, ErrorCode::kNone) << "a power cut takes it back";
  EXPECT_TRUE(before.values.empty());
  disk.stuck_at = -1;
  store(node, {"c"});
  EXPECT_EQ(fetch(node, {.partitions = {{}}}).partitions[0].error, ErrorCode::kOffsetOutOfRange);
}

TEST(Fetch, DoesNotKnowOtherTopics) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  EXPECT_EQ(fetch(node, {.partitions = {{.topic = "none"}}}).partitions[0].error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(fetch(node, {.partitions = {{.partition = 9}}}).partitions[9].error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .version = 13, .id = topic}).partitions[0].error, ErrorCode::kNone);
  EXPECT_EQ(
      fetch(node, {.partitions = {{}}, .version = 13, .id = protocol::uuid_from_halves(1, 2)}).partitions[0].error,
      ErrorCode::kUnknownTopicId);
}

TEST(Fetch, TakesAnOldTopicsIdForNoOtherOfItsName) {
  TestNode node;
  const protocol::Uuid old = create_topic(node, "t");
  store(node, {"old"});
  ASSERT_EQ(delete_topic(node, "t"), ErrorCode::kNone);
  const protocol::Uuid topic = create_topic(node, "t");
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .version = 13, .id = old}).partitions[0].error,
            ErrorCode::kUnknownTopicId);
  EXPECT_EQ(produce(node, batch_of_values({"v"}), {.version = 13, .id = old}).error, ErrorCode::kUnknownTopicId);
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .version = 13, .id = topic}).partitions[0].high_watermark, 0);
}

TEST(Fetch, SaysOfAFailedReadWhatItsVersionKnows) {
  NarrowStore disk;
  TestNode node({}, &disk);
  create_topic(node, "t");
  store(node, {"a"});
  for (std::int16_t version = 4; version <= 12; ++version) {
    const auto error_after = [&](storage::StorageErrc failure) {
      disk.read_failure = failure;
      return fetch(node, {.partitions = {{}}, .version = version}).partitions[0].error;
    };
    EXPECT_EQ(error_after(storage::StorageErrc::failed),
              version < 6 ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kKafkaStorageError)
        << version;
    EXPECT_EQ(error_after(storage::StorageErrc::corrupt), ErrorCode::kCorruptMessage) << version;
  }
  disk.read_failure = std::nullopt;
  EXPECT_EQ(fetch(node, {.partitions = {{}}}).partitions[0].values.size(), 1U) << "the next one may succeed";
}

TEST(Fetch, HasOnlyErrorsThatItsClientsKnowWhateverAReadSays) {
  using storage::StorageErrc;
  const std::set<int> known = {0, 1, 2, 3, 6, 29, 56, 74, 75, 78, 100, 103, -1};
  NarrowStore disk;
  TestNode node({}, &disk);
  create_topic(node, "t");
  store(node, {"a"});
  for (const StorageErrc failure : {StorageErrc::offset_out_of_range, StorageErrc::corrupt, StorageErrc::stale_read,
                                    StorageErrc::not_yet, StorageErrc::failed}) {
    disk.read_failure = failure;
    for (std::int16_t version = 4; version <= 12; ++version) {
      const auto code = static_cast<int>(fetch(node, {.partitions = {{}}, .version = version}).partitions[0].error);
      EXPECT_TRUE(known.contains(code) && (version >= 6 || code != 56)) << code << " in version " << version;
    }
  }
}

TEST(Fetch, GivesZstdInEveryVersionAsItIsStored) {
  TestNode node;
  create_topic(node, "t");
  ASSERT_EQ(produce(node, protocol::plain_batch(protocol::Codec::kZstd, 3)).error, ErrorCode::kNone);
  const protocol::Bytes latest = stored(node);
  EXPECT_EQ(protocol::RecordBatch(latest).codec(), protocol::Codec::kZstd);
  for (std::int16_t version = 4; version < 12; ++version) EXPECT_EQ(stored(node, "t", version), latest) << version;
}

TEST(Fetch, ReadsNoneOfTheBrokersOwnLogsByTheirIds) {
  TestNode node;
  create_topic(node, "t");
  const protocol::Uuid metadata_log = protocol::uuid_from_halves(0, 1);
  ASSERT_NE(node.node().registry.find(metadata_log, 0), nullptr);
  const Answered answered = fetch(node, {.partitions = {{}}, .version = 13, .id = metadata_log});
  EXPECT_EQ(answered.partitions.at(0).error, ErrorCode::kUnknownTopicId);
  EXPECT_TRUE(answered.partitions.at(0).values.empty());
}

TEST(FetchWait, EndsWithTheFirstRecord) {
  TestNode node;
  create_topic(node, "t");
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs});
  node.send(produce_frame(batch_of_values({"new"})));
  const Answered answered = decoded(node.answer(), 12);
  EXPECT_EQ(answered.partitions.at(0).values, std::vector<std::string>{"new"});
  static_cast<void>(node.answer());
}

TEST(FetchWait, GoesOnUntilThereAreEnoughBytes) {
  TestNode node;
  create_topic(node, "t");
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs, .bytes_min = 300});
  for (int i = 0; i < 5; ++i) node.send(produce_frame(batch_of_values({std::string(50, 'x')})));
  const Answered answered = decoded(node.answer(), 12);
  EXPECT_GE(answered.partitions.at(0).values.size(), 3U);
  for (int i = 0; i < 5; ++i) static_cast<void>(node.answer());
}

TEST(FetchWait, EndsAfterMaxWaitWithoutAnError) {
  TestNode node;
  create_topic(node, "t");
  const auto before = node.node().clock.now();
  const Told told = fetch(node, {.partitions = {{}}, .wait_ms = 20}).partitions[0];
  EXPECT_GE(node.node().clock.now() - before, std::chrono::milliseconds(20));
  EXPECT_EQ(told.error, ErrorCode::kNone);
  EXPECT_TRUE(told.values.empty());
}

TEST(FetchMemory, IsWaitedForWhenThereIsNone) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a"});
  ByteBudget& memory = node.node().fetch_bytes;
  memory.force(memory.limit_bytes());
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs});
  boost::asio::post(node.node().lane.loop(), [&] {
    EXPECT_TRUE(memory.is_short());
    memory.give_back(memory.limit_bytes());
  });
  EXPECT_EQ(decoded(node.answer(), 12).partitions.at(0).values, std::vector<std::string>{"a"});
}

TEST(FetchMemory, IsWaitedForOnlyForALimitedTime) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a"});
  ByteBudget& memory = node.node().fetch_bytes;
  memory.force(memory.limit_bytes());
  const Told told = fetch(node, {.partitions = {{}}, .wait_ms = 20}).partitions[0];
  EXPECT_EQ(told.error, ErrorCode::kNone);
  EXPECT_EQ(told.high_watermark, 1);
  EXPECT_TRUE(told.values.empty());
  memory.give_back(memory.limit_bytes());
  EXPECT_EQ(fetch(node, {.partitions = {{}}, .wait_ms = 20}).partitions[0].values.size(), 1U);
}

TEST(FetchMemory, IsNotWaitedForByASmallFetchWhileSomeIsFree) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a"});
  ByteBudget& memory = node.node().fetch_bytes;
  memory.force(memory.limit_bytes() - kFetchShareBytesMin);
  memory.wait(2 * kFetchShareBytesMin, 0, node.node().lane.loop(), [] {});
  EXPECT_EQ(fetch(node, {.partitions = {{}}}).partitions.at(0).values, std::vector<std::string>{"a"});
  memory.end_waiting();
}

TEST(FetchMemory, IsHeldByTheAnswerUntilItIsOver) {
  TestNode node;
  create_topic(node, "t");
  store(node, {std::string(5000, 'x')});
  ByteBudget& memory = node.node().fetch_bytes;
  {
    send_fetch(node, {.partitions = {{}}});
    const Completion answered = node.answer();
    EXPECT_GT(memory.used_bytes(), 5000U);
    EXPECT_LT(memory.used_bytes(), 6000U);
  }
  EXPECT_EQ(memory.used_bytes(), 0U);
}

TEST(FetchMemory, IsNotHeldWhileRecordsAreWaitedFor) {
  TestNode node;
  create_topic(node, "t");
  store(node, {std::string(5000, 'x')});
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs, .bytes_min = 6000});
  boost::asio::post(node.node().lane.loop(), [&] { EXPECT_EQ(node.node().fetch_bytes.used_bytes(), 0U); });
  node.send(produce_frame(batch_of_values({std::string(1000, 'y')})));
  EXPECT_EQ(decoded(node.answer(), 12).partitions.at(0).values.size(), 2U);
  static_cast<void>(node.answer());
}

TEST(FetchWait, EndsAtOnceWhenAnyPartitionHasAnError) {
  TestNode node;
  create_topic(node, "t");
  const Answered answered = fetch(node, {.partitions = {{}, {.partition = 5}}, .wait_ms = kLongMs});
  EXPECT_EQ(answered.partitions.at(5).error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(answered.partitions.at(0).error, ErrorCode::kNone);
}

TEST(FetchWait, EndsWithAnErrorWhenTheTopicIsDeleted) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs});
  boost::asio::post(node.node().lane.loop(), [&] {
    PartitionRegistry& registry = node.node().registry;
    EXPECT_TRUE(registry.remove(*registry.find(topic, 0)).has_value());
  });
  EXPECT_EQ(decoded(node.answer(), 12).partitions.at(0).error, ErrorCode::kUnknownTopicOrPartition);
}

TEST(FetchWait, EndsWhenTheLogStartPassesTheOffset) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  store(node, {"a", "b"});
  send_fetch(node, {.partitions = {{.offset = 0}}, .wait_ms = kLongMs, .bytes_min = 1 << 20});
  boost::asio::post(node.node().lane.loop(), [&] {
    PartitionRegistry& registry = node.node().registry;
    Partition& partition = *registry.find(topic, 0);
    EXPECT_TRUE(partition.store().trim(partition, storage::Offset{2}).has_value());
  });
  EXPECT_EQ(decoded(node.answer(), 12).partitions.at(0).error, ErrorCode::kOffsetOutOfRange);
}

}  // namespace
}  // namespace braid::broker::fetch_test
