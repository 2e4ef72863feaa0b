#include "storage/commitlog/state/read_hints.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace braid::storage::read_hints_test {
namespace {

TEST(ReadHints, FollowFourReadersAndReplaceTheOneFurthestBehind) {
  ReadHints hints;
  EXPECT_FALSE(hints.find(Offset{0}));
  for (std::int64_t step = 0; step < 10; ++step) {
    for (std::int64_t reader = 1; reader <= 4; ++reader) {
      const std::int64_t offset = 1000 * reader + step;
      hints.note(Offset{offset}, Offset{offset + 1}, LogPosition{(offset + 1) * 4096 + 100});
    }
  }
  EXPECT_FALSE(hints.find(Offset{1009}));
  EXPECT_EQ(hints.find(Offset{1010}), LogPosition{std::int64_t{1010} * 4096});
  hints.note(Offset{7000}, Offset{7001}, LogPosition{std::int64_t{1} << 50});
  EXPECT_FALSE(hints.find(Offset{1010}));
  for (const std::int64_t offset : {2010, 3010, 4010})
    EXPECT_EQ(hints.find(Offset{offset}), LogPosition{offset * 4096});
  EXPECT_EQ(hints.find(Offset{7001}), LogPosition{std::int64_t{1} << 50});
}

}  // namespace
}  // namespace braid::storage::read_hints_test
