#include "tools/bench/client/latencies.h"

#include <gtest/gtest.h>

namespace braid::bench::latencies_test {

TEST(Latencies, PercentilesAreWithinOnePercent) {
  Latencies latencies;
  for (int ms = 1000; ms > 0; --ms) latencies.add(ms / 1000.0);
  for (const double percent : {1.0, 50.0, 99.0, 99.9})
    EXPECT_NEAR(latencies.percentile_ms(percent), percent * 10, percent / 10);
  EXPECT_DOUBLE_EQ(latencies.percentile_ms(100), 1000);
}

TEST(Latencies, KeepsValuesOutsideItsRange) {
  Latencies latencies;
  EXPECT_EQ(latencies.percentile_ms(50), 0);
  latencies.add(0);
  latencies.add(1e6);
  EXPECT_LE(latencies.percentile_ms(50), 0.001);
  EXPECT_DOUBLE_EQ(latencies.percentile_ms(99), 1e9);
}

}  // namespace braid::bench::latencies_test
