#include "broker/tiering/read/range_cache.h"

#include <gtest/gtest.h>

#include "broker/tiering/read/limits.h"

namespace braid::broker::range_cache_test {
namespace {

using storage::Offset;

/// It holds four entries.
class RangeCacheRules : public testing::Test {
 protected:
  CachedRange& load(std::int64_t begin, std::int64_t end, const std::string& name = "a") {
    CachedRange& entry = cache_.add(name, {Offset{begin}, Offset{begin + 1}}, kRemoteEntryBytes, now_);
    cache_.reserve(entry);
    cache_.fill(entry, {Offset{begin}, Offset{end}}, now_);
    return entry;
  }
  bool holds(std::int64_t offset) { return cache_.find("a", Offset{offset}) != nullptr; }

  RangeCache cache_{4 * kRemoteEntryBytes};
  protocol::Instant now_;
};

TEST_F(RangeCacheRules, FindsTheRangeThatWasLoadedUnderItsName) {
  CachedRange& entry = load(10, 20);
  load(0, 30, "b");
  EXPECT_EQ(cache_.find("a", Offset{10}), &entry);
  EXPECT_EQ(cache_.find("a", Offset{19}), &entry);
  EXPECT_FALSE(holds(9));
  EXPECT_FALSE(holds(20));
  EXPECT_EQ(cache_.find_next("a", Offset{0}), &entry);
}

TEST_F(RangeCacheRules, EvictsWhatWasReadAndProtectsTheRestForAWhile) {
  for (const std::int64_t begin : {0, 1, 2}) load(begin, begin + 1);
  cache_.use(load(3, 4), true, now_);
  ASSERT_TRUE(cache_.make_room(kRemoteEntryBytes, now_));
  EXPECT_FALSE(holds(3));
  load(4, 5);
  EXPECT_FALSE(cache_.make_room(kRemoteEntryBytes, now_));

  now_ += kRemoteProtectionTime;
  cache_.use(*cache_.find("a", Offset{0}), false, now_);
  ASSERT_TRUE(cache_.make_room(kRemoteEntryBytes, now_));
  EXPECT_TRUE(holds(0));
  EXPECT_FALSE(holds(1));
  EXPECT_EQ(cache_.used_bytes(), 3 * kRemoteEntryBytes);
}

TEST_F(RangeCacheRules, ReadAheadLeavesAQuarterToWaitingReaders) {
  for (const std::int64_t begin : {0, 1, 2}) load(begin, begin + 1);
  EXPECT_FALSE(cache_.make_room_ahead(kRemoteEntryBytes, now_));
  EXPECT_TRUE(cache_.make_room(kRemoteEntryBytes, now_));
  cache_.use(*cache_.find("a", Offset{0}), true, now_);
  EXPECT_TRUE(cache_.make_room_ahead(kRemoteEntryBytes, now_));
}

TEST_F(RangeCacheRules, ReadAheadEvictsOnlyWhatSeemsAbandoned) {
  for (const std::int64_t begin : {0, 1, 2}) load(begin, begin + 1);
  EXPECT_FALSE(cache_.make_room_ahead(kRemoteEntryBytes, now_ + kRemoteProtectionTime));
  EXPECT_TRUE(holds(0));
  EXPECT_TRUE(cache_.make_room_ahead(kRemoteEntryBytes, now_ + kRemoteAheadProtectionTime));
  EXPECT_FALSE(holds(0));
}

TEST_F(RangeCacheRules, TheWindowFollowsTheSpeedOfItsReader) {
  CachedRange& entry = load(0, 1);
  entry.window_bytes = 8000;
  EXPECT_EQ(next_window_bytes(entry, 20'000, now_), 8000U);
  EXPECT_EQ(next_window_bytes(entry, 20'000, now_ + kRemoteProtectionTime), 4000U);
  entry.is_awaited = true;
  EXPECT_EQ(next_window_bytes(entry, 20'000, now_), 16'000U);
  EXPECT_EQ(next_window_bytes(entry, 10'000, now_), 10'000U);
  EXPECT_EQ(next_window_bytes(entry, 20'000, now_ + kRemoteProtectionTime), 4000U);
}

TEST_F(RangeCacheRules, ABatchLargerThanTheCacheWaitsUntilItIsEmpty) {
  CachedRange& loading = cache_.add("a", {Offset{0}, Offset{1}}, 1, now_);
  cache_.reserve(loading);
  now_ += kRemoteIdleTime;
  EXPECT_FALSE(cache_.make_room(100 * kRemoteEntryBytes, now_)) << "a running load is never evicted";
  cache_.fail(loading, ObjectErrorCause::kUnavailable, now_);
  EXPECT_TRUE(cache_.make_room(100 * kRemoteEntryBytes, now_));
}

}  // namespace
}  // namespace braid::broker::range_cache_test
