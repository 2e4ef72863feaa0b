// What the disk is asked for ahead of readers: a log of partitions that all grow alike, and requests of a MiB.
#include "storage/commitlog/read/read_ahead.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>
#include <vector>

#include "storage/limits.h"
#include "storage/testing/random_seed.h"

namespace braid::storage::read_ahead_test {
namespace {

constexpr std::int64_t kEntryBytes = 16 * 1024;
constexpr std::int64_t kEntries = 64;  // of a request

struct Log {
  std::int64_t partitions = 128;

  std::int64_t round_bytes() const { return partitions * kEntries * kEntryBytes; }
  /// What the partition's request of this round spans.
  Stretch span(std::int64_t round, std::int64_t partition) const {
    const std::int64_t first = round * round_bytes() + partition * kEntryBytes;
    return {LogPosition{first}, LogPosition{first + ((kEntries - 1) * partitions + 1) * kEntryBytes}};
  }
};

/// Readers of all partitions, one request of each a round.
class Crowd {
 public:
  explicit Crowd(ReadAhead& ahead, Log log = {})
      : ahead_(ahead), log_(log), order_(static_cast<std::size_t>(log.partitions)) {
    std::iota(order_.begin(), order_.end(), 0);
  }
  std::vector<std::int64_t>& order() { return order_; }
  LogPosition asked() const { return asked_; }
  std::int64_t asked_bytes() const { return asked_bytes_; }

  void read(std::int64_t round, std::int64_t partition) {
    const Stretch span = log_.span(round, partition);
    const Stretch next = ahead_.next(span, kEntries * kEntryBytes);
    if (next.bytes() == 0) return;
    EXPECT_GE(next.begin, asked_) << "nothing is asked for twice";
    EXPECT_LE(next.bytes(), kReadAheadFactor * kEntries * kEntryBytes);
    EXPECT_LE(next.end.value - span.begin.value, kReadAheadBytesMax);
    asked_ = next.end;
    asked_bytes_ += next.bytes();
  }
  void read_round(std::int64_t round) {
    for (const std::int64_t partition : order_) read(round, partition);
  }

 private:
  ReadAhead& ahead_;
  const Log log_;
  std::vector<std::int64_t> order_;
  LogPosition asked_;
  std::int64_t asked_bytes_ = 0;
};

TEST(ReadAhead, IsARoundAheadOfThoseWhoReadAllOfTheLog) {
  ReadAhead ahead;
  Crowd crowd(ahead);
  crowd.read_round(0);
  crowd.read_round(1);
  for (std::int64_t round = 2; round < 20; ++round) {
    EXPECT_GE(crowd.asked(), Log().span(round, 0).end) << round;
    crowd.read_round(round);
  }
}

TEST(ReadAhead, DoesNotCareWhoComesFirst) {
  ReadAhead ahead;
  Crowd crowd(ahead);
  std::mt19937_64 random(test_seed());
  for (std::int64_t round = 0; round < 20; ++round) {
    std::ranges::shuffle(crowd.order(), random);
    // Who comes last need not be who is furthest.
    const std::int64_t missing = Log().span(round, 0).end.value - crowd.asked().value;
    EXPECT_TRUE(round < 2 || missing < Log().partitions * kEntryBytes) << round;
    crowd.read_round(round);
  }
}

TEST(ReadAhead, AsksForNothingWhereAFewOfManyPartitionsAreRead) {
  ReadAhead ahead;
  Crowd crowd(ahead);
  for (std::int64_t round = 0; round < 20; ++round)
    for (const std::int64_t partition : {5, 17, 90}) crowd.read(round, partition);
  EXPECT_EQ(crowd.asked_bytes(), 0);
}

TEST(ReadAhead, LeavesEntriesThatLieCloseTogetherToTheKernel) {
  ReadAhead ahead;
  Crowd crowd(ahead, {.partitions = 1});
  for (std::int64_t round = 0; round < 20; ++round) crowd.read_round(round);
  EXPECT_EQ(crowd.asked_bytes(), 0);
}

TEST(ReadAhead, StopsSoonWhenOnlyOnePartitionIsReadOn) {
  ReadAhead ahead;
  Crowd crowd(ahead);
  for (std::int64_t round = 0; round < 5; ++round) crowd.read_round(round);
  const std::int64_t before = crowd.asked_bytes();
  for (std::int64_t round = 5; round < 20; ++round) crowd.read(round, 7);
  EXPECT_LE(crowd.asked_bytes() - before, kReadAheadFactor * kEntries * kEntryBytes);
}

TEST(ReadAhead, KeepsTwoCrowdsApartAndThoseWhoReadAlone) {
  ReadAhead ahead;
  Crowd first(ahead);
  Crowd second(ahead);
  Crowd alone(ahead);
  for (std::int64_t round = 0; round < 10; ++round) {
    EXPECT_TRUE(round < 2 || first.asked() >= Log().span(round, 0).end) << round;
    EXPECT_TRUE(round < 2 || second.asked() >= Log().span(100 + round, 0).end) << round;
    for (std::int64_t partition = 0; partition < 128; ++partition) {
      first.read(round, partition);
      second.read(100 + round, partition);
      if (partition % 32 == 0) alone.read(1000 + 4 * round + partition / 32, 7);
    }
  }
  EXPECT_EQ(alone.asked_bytes(), 0);
}

}  // namespace
}  // namespace braid::storage::read_ahead_test
