// A consumer that lags on thousands of interleaved partitions of a shared log.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing/memory_volumes.h"
#include "broker/testing/test_fetches.h"
#include "storage/env/split_mix.h"

namespace braid::broker::fetch_log_order_test {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kPartitions = 2000;
constexpr int kRounds = 3;
constexpr int kRecords = kPartitions * kRounds;
constexpr std::int32_t kResponseBytes = 64 << 10;

/// Each value begins with its number in the log. The parameter is whether the consumer has a session.
class FetchInLogOrder : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    create_topic(node_, "t", kPartitions);
    create_topic(node_, "filler", 1);
    std::vector<std::int32_t> order(kPartitions);
    std::iota(order.begin(), order.end(), 0);
    storage::SplitMix random(1);
    for (int round = 0, number = 0; round < kRounds; ++round) {
      for (std::size_t count = order.size(); count > 1; --count)
        std::swap(order[count - 1], order[random.below(count)]);
      for (const std::int32_t partition : order)
        store(node_, {std::to_string(number++) + std::string(200, ' ')}, partition);
    }
    for (int i = 0; i < 30; ++i)  // takes the records out of the tail
      ASSERT_EQ(produce(node_, batch_of_values({std::string(100'000, 'x')}), {.topic = "filler"}).error,
                ErrorCode::kNone);
    for (std::int32_t partition = 0; partition < kPartitions; ++partition) offsets_[partition] = 0;
    asking_ = {.session_epoch = GetParam() ? 0 : -1, .bytes_max = kResponseBytes};
    ask_for_all();
  }

  void ask_for_all() {
    asking_.partitions.clear();
    for (const auto& [partition, offset] : offsets_)
      asking_.partitions.push_back({.partition = partition, .offset = offset});
  }

  /// Returns the numbers of one response's records.
  std::vector<int> poll() {
    answered_ = fetch(node_, asking_);
    EXPECT_EQ(answered_.error, ErrorCode::kNone);
    if (asking_.session_epoch <= 0) {
      EXPECT_EQ(answered_.partitions.size(), asking_.partitions.size()) << "a full response lists every partition";
    }
    std::vector<int> numbers;
    asking_.partitions.clear();
    for (const auto& [partition, told] : answered_.partitions) {
      for (const std::string& value : told.values) numbers.push_back(std::stoi(value));
      if (told.values.empty()) continue;
      offsets_[partition] += std::ssize(told.values);
      asking_.partitions.push_back({.partition = partition, .offset = offsets_[partition]});
    }
    asking_.session_id = answered_.session_id;
    if (GetParam()) {
      ++asking_.session_epoch;
    } else {
      ask_for_all();
    }
    return numbers;
  }

  MemoryVolumes volumes_;
  TestNode node_{{{"log.dirs", "/a"}, {"commitlog.relocate", "space"}, {"commitlog.tail.bytes", "1048576"}}, volumes_};
  Asking asking_;
  Answered answered_;
  std::map<std::int32_t, std::int64_t> offsets_;
};

INSTANTIATE_TEST_SUITE_P(Sessions, FetchInLogOrder, testing::Bool());

TEST_P(FetchInLogOrder, ResponsesMoveThroughTheLogAndLoseNothing) {
  std::vector<int> all;
  int strays = 0;
  for (int polls = 0; std::ssize(all) < kRecords; ++polls) {
    ASSERT_LT(polls, 100);
    const std::vector<int> numbers = poll();
    const auto window_end = static_cast<int>(all.size() + 2 * numbers.size());
    strays += static_cast<int>(std::ranges::count_if(numbers, [&](int number) { return number > window_end; }));
    all.insert(all.end(), numbers.begin(), numbers.end());
  }
  EXPECT_LT(strays, kRecords / 10) << "partition by partition, a third of the records would be far ahead";
  std::ranges::sort(all);
  std::vector<int> expected(kRecords);
  std::iota(expected.begin(), expected.end(), 0);
  EXPECT_EQ(all, expected);
}

TEST_P(FetchInLogOrder, ABatchAboveTheLimitsDoesNotWaitForTheBacklog) {
  asking_.partitions.front() = {.topic = "filler"};  // in place of partition 0
  answered_ = fetch(node_, asking_);
  if (GetParam())
    answered_ = fetch(node_, {.session_id = answered_.session_id, .session_epoch = 1, .bytes_max = kResponseBytes});
  EXPECT_GT(answered_.partitions[0].records.size(), 100'000U);
}

TEST_P(FetchInLogOrder, APartitionInTheBacklogReportsAnErrorAtOnce) {
  poll();
  const std::int32_t waiting = std::ranges::find_if(offsets_, [](const auto& each) { return each.second == 0; })->first;
  std::erase_if(asking_.partitions, [&](const Asked& asked) { return asked.partition == waiting; });
  asking_.partitions.push_back({.partition = waiting, .offset = 99});
  poll();
  EXPECT_EQ(answered_.partitions.at(waiting).error, ErrorCode::kOffsetOutOfRange);
}

// Both topics have 32 partitions of 20 batches, beside 70 MiB of another topic. Those of "even" are spread over the
// log. Those of "late" have one batch at its start and the rest at its end, so the estimates of their sizes are wrong.
TEST(FetchOfQuietPartitions, KeepsToMinBytes) {
  constexpr std::int32_t kQuiet = 32;
  constexpr int kBatches = 20;
  MemoryVolumes volumes;
  TestNode node({{"log.dirs", "/a"}, {"commitlog.relocate", "space"}, {"commitlog.tail.bytes", "1048576"}}, volumes);
  for (const char* topic : {"even", "late", "busy"}) create_topic(node, topic, kQuiet);
  const protocol::Bytes small = batch_of_values({std::string(1000, 'q')});
  const protocol::Bytes large = batch_of_values({std::string(256 << 10, 'x')});
  const auto write = [&](const char* topic, const protocol::Bytes& batch, std::int32_t partitions) {
    for (std::int32_t partition = 0; partition < partitions; ++partition)
      ASSERT_EQ(produce(node, batch, {.topic = topic, .partition = partition}).error, ErrorCode::kNone);
  };
  write("late", small, kQuiet);
  for (int round = 0; round < kBatches; ++round) {
    write("even", small, kQuiet);
    write("busy", large, 14);
  }
  for (int round = 1; round < kBatches; ++round) write("late", small, kQuiet);
  write("busy", large, 8);

  const auto all_bytes = static_cast<std::int32_t>(small.size()) * kQuiet * kBatches;
  struct Case {
    const char* topic;
    std::int32_t bytes_min;
    std::int32_t wait_ms;  // a fetch that waits for ten minutes fails the test by timeout
  };
  for (const Case& each : {Case{"even", all_bytes, 600'000}, Case{"late", 100'000, 600'000},
                           Case{"late", all_bytes, 600'000}, Case{"late", all_bytes + 1, 50}}) {
    for (const std::int32_t session_epoch : {0, -1}) {
      Asking asking{.session_epoch = session_epoch, .wait_ms = each.wait_ms, .bytes_min = each.bytes_min};
      for (std::int32_t partition = 0; partition < kQuiet; ++partition)
        asking.partitions.push_back({.partition = partition, .topic = each.topic});
      const auto sent_at = std::chrono::steady_clock::now();
      std::size_t bytes = 0;
      for (const auto& [partition, told] : fetch(node, asking).partitions) bytes += told.records.size();
      SCOPED_TRACE(std::string(each.topic) + ", min_bytes " + std::to_string(each.bytes_min));
      EXPECT_GE(bytes, static_cast<std::size_t>(std::min(each.bytes_min, all_bytes)));
      if (each.bytes_min <= all_bytes) continue;
      EXPECT_GE(std::chrono::steady_clock::now() - sent_at, std::chrono::milliseconds(each.wait_ms));
    }
  }
}

}  // namespace
}  // namespace braid::broker::fetch_log_order_test
