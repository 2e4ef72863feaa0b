// Fetches from two directories in memory, of which the second hangs or goes offline.
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/testing/memory_volumes.h"
#include "broker/testing/test_fetches.h"

namespace braid::broker::disk_reads_test {
namespace {

using protocol::ErrorCode;
using Values = std::vector<std::string>;

/// Larger than the log's last block, which stays in memory, and too small to be mapped.
constexpr std::size_t kCopiedBytes = 10'000;

Values record_of(std::int32_t partition, std::size_t bytes = kCopiedBytes) {
  return {std::string(bytes, static_cast<char>('0' + partition))};
}

/// The topic "t" has its even partitions in /a and its odd ones in /b.
class TwoDisks : public testing::Test {
 protected:
  TwoDisks() {
    volumes_.shard("/b").observe([this](const storage::MemoryCall& call) {
      if (call.operation == storage::Operation::kRead) hangs_.wait(true);
    });
  }
  void TearDown() override { end_hang(); }

  /// Each partition gets one record. The restart takes them out of memory.
  void start(const char* stall_timeout_ms, std::size_t value_bytes = kCopiedBytes) {
    node_.emplace(TestNode::Settings{{"log.dirs", "/a,/b"}, {"disk.stall.timeout.ms", "600000"}}, volumes_);
    create_topic(*node_, "t", 4, {{"retention.ms", "-1"}});
    for (std::int32_t index = 0; index < 4; ++index) store(*node_, record_of(index, value_bytes), index);
    node_.reset();
    node_.emplace(TestNode::Settings{{"log.dirs", "/a,/b"},
                                     {"disk.stall.timeout.ms", stall_timeout_ms},
                                     {"log.retention.check.interval.ms", "50"}},
                  volumes_);
  }
  void end_hang() {
    hangs_ = false;
    hangs_.notify_all();
  }
  Answered next_answer() { return decoded(node_->answer(), 12); }
  bool is_open(std::int32_t index) { return node_->node().registry.find(topic_of(*node_, "t")->id, index) != nullptr; }

  std::atomic<bool> hangs_{false};
  MemoryVolumes volumes_;
  std::optional<TestNode> node_;
};

TEST_F(TwoDisks, ShareTheLimitOfOneFetch) {
  start("600000");
  const Asking all{.partitions = {{0}, {1}, {2}, {3}}, .bytes_max = 35'000};
  const Answered answered = fetch(*node_, all);
  for (const std::int32_t index : {0, 1, 2}) EXPECT_EQ(answered.partitions.at(index).values, record_of(index));
  EXPECT_EQ(answered.partitions.at(3).values, Values{});
}

TEST_F(TwoDisks, AHungOneDoesNotDelayReadsOfTheOther) {
  constexpr int kHungFetches = 70;  // more than any pool has threads
  start("600000");
  hangs_ = true;
  for (int count = 0; count < kHungFetches; ++count) send_fetch(*node_, {.partitions = {{1}}});
  send_fetch(*node_, {.partitions = {{0}}});
  node_->run_until([&] { return node_->waiting_answers() > 0; });
  ASSERT_FALSE(node_->answer_if_ready().has_value());
  end_hang();
  for (int count = 0; count < kHungFetches; ++count) EXPECT_EQ(next_answer().partitions.at(1).values, record_of(1));
  EXPECT_EQ(next_answer().partitions.at(0).values, record_of(0));
}

TEST_F(TwoDisks, AHungReadTakesItsDirectoryOfflineAndTheFetchGetsTheOtherPartitions) {
  start("500");
  hangs_ = true;
  const Asking both{.partitions = {{1}, {0}}};
  const Answered answered = fetch(*node_, both);
  EXPECT_EQ(answered.partitions.at(1).error, ErrorCode::kKafkaStorageError);
  EXPECT_EQ(answered.partitions.at(0).values, record_of(0));
  node_->run_until([&] { return !is_open(1); });
  end_hang();
  node_->run_until([&] { return is_open(1); });
  EXPECT_EQ(fetch(*node_, both).partitions.at(1).values, record_of(1));
}

TEST_F(TwoDisks, AStalledResponseKeepsItsRecordsWhenItsDirectoryReturnsAndReusesFiles) {
  constexpr std::size_t kValueBytes = 100'000;
  start("600000", kValueBytes);
  send_fetch(*node_, {.partitions = {{1}}});
  const Completion stalled = node_->answer();
  ASSERT_FALSE(std::get<Reply>(stalled).files.empty());
  node_->node().stores.directories()[1].store->fail();
  node_->run_until([&] { return !is_open(1); });
  node_->run_until([&] { return is_open(1); });

  create_topic(*node_, "other", 2, {{"retention.ms", "1"}});
  ASSERT_EQ(delete_topic(*node_, "t"), ErrorCode::kNone);
  const protocol::Bytes batch = batch_of_values({std::string(500'000, 'x')});
  const auto write_a_file = [&] {
    for (int count = 0; count < 9; ++count)
      ASSERT_EQ(produce(*node_, batch, {.topic = "other", .partition = 1}).error, ErrorCode::kNone);
  };
  write_a_file();
  node_->run_until([&] { return volumes_.shard("/b").open("commitlog/00000000000000000000", {}).has_error(); });
  for (int files = 0; files < 4; ++files) write_a_file();
  EXPECT_EQ(decoded(stalled, 12).partitions.at(1).values, record_of(1, kValueBytes));
}

}  // namespace
}  // namespace braid::broker::disk_reads_test
