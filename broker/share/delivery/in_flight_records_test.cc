#include "broker/share/delivery/in_flight_records.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include "broker/share/delivery/share_settings.h"

namespace braid::broker::in_flight_records_test {
namespace {

using namespace std::chrono_literals;
using enum AcknowledgeType;
using protocol::ErrorCode;
using Ranges = std::vector<AcquiredRange>;

constexpr protocol::Instant kNow{};
constexpr std::int64_t kBatchRecords = 8;

/// A log of full batches up to `end`.
ReadOffsets read_from(std::int64_t begin, std::int64_t end) {
  ReadOffsets read{begin, end};
  for (std::int64_t base = begin - begin % kBatchRecords; base < end; base += kBatchRecords)
    read.runs.push_back({base, base + kBatchRecords, base, kBatchRecords});
  return read;
}

class InFlight : public testing::Test {
 protected:
  Ranges acquire(LockHolder holder, std::int64_t records_max, bool exact = true, std::int64_t log_end = 800) {
    return records.acquire(read_from(records.next_offset(), log_end), {holder, kNow + 30s, records_max, exact, 1000});
  }
  ErrorCode acknowledge(LockHolder holder, const std::vector<Acknowledgement>& verdicts) {
    return records.acknowledge(holder, verdicts, kNow + 60s);
  }

  InFlightRecords records{{.start_offset = 0}, {.locks_max = 100}};
};

TEST_F(InFlight, OnlyTheExactModeSplitsABatch) {
  EXPECT_EQ(acquire(1, 3), (Ranges{{0, 2, 1}}));
  EXPECT_EQ(acquire(2, 6, false), (Ranges{{3, 15, 1}}));
}

TEST_F(InFlight, AcknowledgementsApplyTogetherOrNotAtAll) {
  acquire(1, 4);
  acquire(2, 4);
  EXPECT_EQ(acknowledge(1, {{0, 1, kAccept}, {3, 4, kAccept}}), ErrorCode::kInvalidRecordState);
  EXPECT_EQ(acknowledge(2, {{4, INT64_MAX, kAccept}}), ErrorCode::kInvalidRequest);
  EXPECT_FALSE(records.has_changes());
  EXPECT_EQ(acknowledge(1, {{0, 1, kAccept}, {3, 3, kReject}}), ErrorCode::kNone);
  const ShareState changes = records.take_changes();
  EXPECT_EQ(changes.start_offset, 2);
  EXPECT_EQ(changes.batches, (std::vector<StateBatch>{{3, 3, DeliveryState::kArchived, 1}}));
}

TEST_F(InFlight, TheLimitCountsLocksSoOneSlowRecordBlocksNothing) {
  acquire(1, 1);
  EXPECT_EQ(acquire(2, 500), (Ranges{{1, 99, 1}}));
  EXPECT_EQ(records.room(), 0);
  acknowledge(2, {{1, 99, kAccept}});
  EXPECT_EQ(acquire(2, 500), (Ranges{{100, 198, 1}}));
}

TEST_F(InFlight, TheRangesAboveASlowRecordAreBounded) {
  acquire(1, 1);
  for (std::int64_t offset = 1; records.room() > 0; ++offset) {
    ASSERT_LT(offset, 400);
    acquire(2, 1);
    acknowledge(2, {{offset, offset, offset % 2 == 0 ? kAccept : kReject}});
  }
  acknowledge(1, {{0, 0, kAccept}});
  EXPECT_EQ(records.room(), 100);
}

TEST_F(InFlight, ARenewedLockOutlastsTheOthers) {
  acquire(1, 3);
  acknowledge(1, {{1, 1, kRenew}});
  EXPECT_EQ(records.expire_locks(kNow + 29s), 0);
  EXPECT_EQ(records.expire_locks(kNow + 30s), 2);
  EXPECT_EQ(records.next_lock_due(), kNow + 60s);
  EXPECT_EQ(acquire(2, 3), (Ranges{{0, 0, 2}, {2, 2, 2}, {3, 3, 1}}));
}

TEST_F(InFlight, RecordsThatKeepFailingComeInSmallerPortionsAndEndInTheDeadLetterQueue) {
  records.set_rules({.has_dead_letter_queue = true});
  for (const std::int64_t last : {7, 7, 7, 3, 0}) {
    const Ranges ranges = acquire(1, 100, false, kBatchRecords);
    ASSERT_EQ(ranges.size(), 1U);
    EXPECT_EQ(ranges.front().last, last);
    records.release_all(1);
  }
  const std::vector<DeadRange> dead = records.dead_ranges(10);
  ASSERT_EQ(dead.size(), 1U);
  EXPECT_FALSE(dead.front().was_rejected);
  records.skip_deleted(4);
  EXPECT_EQ(records.start_offset(), 0);
  records.archive(dead, 1);
  EXPECT_EQ(records.start_offset(), 4);
}

TEST_F(InFlight, TheRangeThatWasAcquiredTogetherIsHalvedAlsoByALaterLeader) {
  ReadOffsets read{0, 100};
  for (std::int64_t offset = 0; offset < read.end; ++offset) read.runs.push_back({offset, offset + 1, offset, 1});
  const AcquireRequest request{1, kNow + 30s, 500, false, 500};
  for (std::int16_t delivery = 1; delivery <= 3; ++delivery) {
    ASSERT_EQ(records.acquire(read, request), (Ranges{{0, 99, delivery}}));
    records.release_all(1);
  }
  InFlightRecords reloaded(records.take_changes(), {});
  for (InFlightRecords* const leader : {&records, &reloaded}) {
    EXPECT_EQ(leader->acquire(read, request), (Ranges{{0, 49, 4}}));
    EXPECT_EQ(leader->acquire(read, request), (Ranges{{50, 99, 4}}));
    leader->release_all(1);
    EXPECT_EQ(leader->acquire(read, request), (Ranges{{0, 0, 5}}));
  }
}

TEST_F(InFlight, OffsetsWithoutRecordsAreCompleteAndNotStored) {
  const ReadOffsets read{0, 1'000'000, {{5, 6, 0, 1}, {900'000, 900'002, 900'000, 2}}};
  EXPECT_EQ(records.acquire(read, {1, kNow, 10, true, 10}), (Ranges{{5, 5, 1}, {900'000, 900'001, 1}}));
  EXPECT_TRUE(records.take_changes().batches.empty());
  acknowledge(1, {{5, 5, kAccept}, {900'000, 900'001, kAccept}});
  EXPECT_EQ(records.start_offset(), 1'000'000);
}

class RandomDeliveries : public testing::TestWithParam<unsigned> {};

// The model has one entry per record. A new leader starts from what was stored.
TEST_P(RandomDeliveries, NeverGiveARecordTwoHoldersOrBringBackAStoredAcknowledgement) {
  constexpr std::int64_t kEnd = 240;
  const DeliveryRules rules{.delivery_limit = 10'000, .locks_max = 40};
  std::mt19937 random(GetParam());
  ShareState stored{.start_offset = 0};
  InFlightRecords records(stored, rules);
  std::vector<LockHolder> holders(kEnd);
  std::vector<bool> accepted(kEnd);
  std::vector<bool> confirmed(kEnd);
  for (int step = 0; stored.start_offset < kEnd; ++step) {
    ASSERT_LT(step, 20'000);
    const LockHolder holder = 1 + random() % 3;
    const auto action = random() % 20;
    if (action < 8) {
      const AcquireRequest request{holder, kNow, static_cast<std::int64_t>(1 + random() % 12), action < 4, 8};
      for (const AcquiredRange& range : records.acquire(read_from(records.next_offset(), kEnd), request))
        for (auto offset = static_cast<std::size_t>(range.first); std::cmp_less_equal(offset, range.last); ++offset)
          ASSERT_TRUE(std::exchange(holders[offset], holder) == 0 && !accepted[offset]) << offset;
    } else if (action < 15) {
      std::vector<Acknowledgement> verdicts;
      for (std::size_t offset = 0; offset < holders.size(); ++offset) {
        if (holders[offset] != holder || random() % 2 == 0) continue;
        holders[offset] = 0;
        accepted[offset] = random() % 3 != 0;
        const auto number = static_cast<std::int64_t>(offset);
        verdicts.push_back({number, number, accepted[offset] ? kAccept : kRelease});
      }
      ASSERT_EQ(records.acknowledge(holder, verdicts, kNow), ErrorCode::kNone);
    } else if (action < 18) {
      const ShareState changes = records.take_changes();
      ASSERT_TRUE(are_well_formed(changes.batches));
      stored.merge(changes);
      confirmed = accepted;
      ASSERT_EQ(stored.lag(kEnd), std::ranges::count(accepted, false));
    } else if (action == 18) {
      records.take_changes();  // the write is lost
      records.mark_all_changed();
    } else {
      records = InFlightRecords(stored, rules);
      holders.assign(kEnd, 0);
      accepted = confirmed;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomDeliveries, testing::Range(0U, 10U));

TEST(OffsetReset, DurationsAreReadAsJavaWritesThem) {
  EXPECT_EQ(reset_duration_ms("latest"), std::nullopt);
  EXPECT_EQ(reset_duration_ms("by_duration:P1DT2H3M4.5S"), 93'784'500);
  EXPECT_EQ(reset_duration_ms("by_duration:pt0,25s"), 250);
  EXPECT_GT(reset_duration_ms("by_duration:P99999999999999999999999D"), 0);
}

}  // namespace
}  // namespace braid::broker::in_flight_records_test
