#include "broker/partition/read/fetch_backlog.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

namespace braid::broker::fetch_backlog_test {
namespace {

using storage::LogPosition;

constexpr std::int64_t kMiB = 1 << 20;
constexpr FetchBacklog::Limits kLimits{.bytes = 8 * kMiB, .partitions = 8192};

class FetchBacklogTest : public testing::Test {
 protected:
  /// Adds partitions whose next batches of 1 KiB are `gap` apart.
  void add(int count, std::int64_t position, std::int64_t gap, double share, const void* log = nullptr) {
    for (int i = 0; i < count; ++i, position += gap) {
      FetchBacklog::Entry& entry = entries_.emplace_back();
      positions_[&entry] = position;
      backlog_.add(entry, log, {LogPosition{position}, 1024, share});
    }
  }
  /// The positions of the selected partitions, which leave the backlog as if they had been served.
  std::vector<std::int64_t> serve(FetchBacklog::Limits limits = kLimits) {
    windows_ = backlog_.select(limits);
    std::vector<std::int64_t> served;
    for (const FetchBacklog::Window& window : windows_) {
      EXPECT_TRUE(window.entry->is_in_backlog()) << "a partition is selected once";
      window.entry->leave_backlog();
      served.push_back(positions_.at(window.entry));
    }
    return served;
  }
  std::size_t expected_bytes() const {
    std::size_t bytes = 0;
    for (const FetchBacklog::Window& window : windows_) bytes += window.expected_bytes;
    return bytes;
  }

  FetchBacklog backlog_;
  std::deque<FetchBacklog::Entry> entries_;
  std::map<const FetchBacklog::Entry*, std::int64_t> positions_;
  std::vector<FetchBacklog::Window> windows_;
};

TEST_F(FetchBacklogTest, AResponseIsOneWindowOfItsSize) {
  add(100'000, 0, 1024, 1e-5);
  const std::vector<std::int64_t> served = serve();
  EXPECT_TRUE(std::ranges::is_sorted(served));
  EXPECT_NEAR(static_cast<double>(expected_bytes()), 8 * kMiB, 16 << 10);
  const LogPosition end = windows_.front().end;
  for (const FetchBacklog::Window& window : windows_) ASSERT_EQ(window.end, end);
  EXPECT_GE(end.value, served.back());
  EXPECT_GE(serve().front(), end.value) << "the next window continues there";
}

TEST_F(FetchBacklogTest, AWindowEndsAtTheFirstPartitionThatIsLeftOut) {
  add(1000, 0, 1024, 1e-5);
  EXPECT_EQ(serve({.bytes = 8 * kMiB, .partitions = 100}).size(), 100U);
  EXPECT_EQ(windows_.back().end.value, 100 * 1024);
}

TEST_F(FetchBacklogTest, AMemberOfALargeGroupStaysWithinThePageCache) {
  add(200, 0, 100 << 10, 5e-5);
  EXPECT_EQ(serve().size(), 200U);
  EXPECT_EQ(windows_.back().end.value, 64 * kMiB);
}

TEST_F(FetchBacklogTest, AFewNearlyIdlePartitionsStillFillAResponse) {
  add(32, 0, 100 * kMiB, 1e-6);
  EXPECT_EQ(serve().size(), 32U);
  EXPECT_GE(expected_bytes(), 250U << 10);
}

TEST_F(FetchBacklogTest, WindowsGrowToTheSmallestResponseThatTheClientWants) {
  add(64, 0, 1024, 1e-4);
  EXPECT_EQ(serve({.bytes = 16 * kMiB, .partitions = 8192, .bytes_min = 10 * kMiB}).size(), 64U);
  EXPECT_NEAR(static_cast<double>(expected_bytes()), 10 * kMiB, 16 << 10);
}

TEST_F(FetchBacklogTest, AStragglerHoldsNobodyBack) {
  add(1, 0, 0, 1e-4);
  add(20'000, 100'000 * kMiB, 1024, 5e-5);
  const std::vector<std::int64_t> served = serve();
  EXPECT_EQ(served.front(), 0);
  EXPECT_EQ(windows_.front().end.value, 64 * kMiB);
  EXPECT_GT(served.size(), 5000U);
}

TEST_F(FetchBacklogTest, APartitionFarAheadOfTheOthersIsServedInTurn) {
  add(1, 100'000 * kMiB, 0, 1e-4);
  add(20'000, 0, 1024, 5e-5);
  EXPECT_EQ(serve().front(), 100'000 * kMiB);
}

TEST_F(FetchBacklogTest, ThePartitionThatHasWaitedLongestMaySendAnOversizedBatch) {
  add(1, 5000, 0, 1e-5);
  add(10, 100'000 * kMiB, 1024, 1e-5);
  add(10'000, 0, 1024, 1e-5);
  EXPECT_EQ(serve().front(), 5000);
}

TEST_F(FetchBacklogTest, EachLogGetsItsPartOfAResponse) {
  add(10'000, 0, 1024, 1e-5, &backlog_);
  add(10'000, 100'000 * kMiB, 1024, 1e-5, &entries_);
  const std::vector<std::int64_t> served = serve();
  const auto in_first = std::ranges::count_if(served, [](std::int64_t position) { return position < 100 * kMiB; });
  EXPECT_NEAR(static_cast<double>(in_first), static_cast<double>(served.size()) / 2, 5);
  EXPECT_NEAR(static_cast<double>(expected_bytes()), 8 * kMiB, 16 << 10);
}

TEST_F(FetchBacklogTest, ALimitOfZeroStillMakesProgressAndDestroyedEntriesLeave) {
  add(10, 0, 1024, 1e-5);
  EXPECT_FALSE(serve({}).empty());
  entries_.clear();
  EXPECT_TRUE(backlog_.empty());
  EXPECT_TRUE(serve().empty());
}

}  // namespace
}  // namespace braid::broker::fetch_backlog_test
