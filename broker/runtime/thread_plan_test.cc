#include "broker/runtime/thread_plan.h"

#include <gtest/gtest.h>

#include <set>

namespace braid::broker::thread_plan_test {
namespace {

std::set<std::size_t> loops_with_connections(std::size_t loops) {
  std::set<std::size_t> used;
  for (std::size_t n = 0; n < loops; ++n) used.insert(ThreadPlan::connection_loop(n, loops));
  return used;
}

TEST(ThreadPlan, KeepsConnectionsOffTheLaneFromFourLoopsOn) {
  EXPECT_EQ(loops_with_connections(1), (std::set<std::size_t>{0}));
  EXPECT_EQ(loops_with_connections(3), (std::set<std::size_t>{0, 1, 2}));
  EXPECT_EQ(loops_with_connections(4), (std::set<std::size_t>{1, 2, 3}));
}

TEST(ThreadPlan, SizesThePoolsFromCpusAndDisks) {
  EXPECT_EQ(ThreadPlan::loop_count(0, 1), 1U);
  EXPECT_EQ(ThreadPlan::loop_count(0, 8), 7U);
  EXPECT_EQ(ThreadPlan::loop_count(3, 8), 3U);
  EXPECT_EQ(ThreadPlan::worker_count(2), 4U);
  EXPECT_EQ(ThreadPlan::worker_count(256), 64U);
  EXPECT_EQ(ThreadPlan::reader_count(2, 3), 4U);
  EXPECT_EQ(ThreadPlan::reader_count(16, 1), 16U);
  EXPECT_EQ(ThreadPlan::reader_count(16, 2), 8U);
  EXPECT_EQ(ThreadPlan::reader_count(256, 1), 64U);
}

}  // namespace
}  // namespace braid::broker::thread_plan_test
