// A consumer that lags on thousands of interleaved partitions of a shared log.
#include <gtest/gtest.h>

#include <algorithm>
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

}  // namespace
}  // namespace braid::broker::fetch_log_order_test
