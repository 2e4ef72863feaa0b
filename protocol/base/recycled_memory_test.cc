#include "protocol/base/recycled_memory.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <thread>
#include <vector>

#include "protocol/base/limits.h"
#include "protocol/testing/test_allocations.h"

namespace braid::protocol::recycled_memory_test {
namespace {

TEST(RecycledMemory, AsksTheHeapForNothingOnceItHasWarmedUp) {
  if (!AllocationCount::available()) GTEST_SKIP() << "a sanitizer owns the allocator";
  const auto round = [] {
    std::vector<void*> blocks;
    blocks.reserve(40);
    for (std::size_t bytes = 1; bytes <= kRecycledBlockBytesMax / 2; bytes = bytes * 2 + 1) {
      blocks.push_back(take_recycled(bytes));
      std::memset(blocks.back(), 1, bytes);
    }
    std::size_t bytes = 1;
    for (void* const block : blocks) {
      give_recycled(block, bytes);
      bytes = bytes * 2 + 1;
    }
  };
  round();
  const AllocationCount counted;
  for (int i = 0; i < 100; ++i) round();
  EXPECT_EQ(counted.allocations(), 100U) << "the vector's alone";
}

TEST(RecycledMemory, TakesAnEighthMoreThanItIsAskedForAtMost) {
  if (!AllocationCount::available()) GTEST_SKIP() << "a sanitizer owns the allocator";
  give_recycled(take_recycled(1), 1);  // the thread's first asks for a little more
  for (std::size_t bytes = 100; bytes <= kRecycledBlockBytesMax; bytes += bytes / 9) {
    const AllocationCount counted;
    void* const block = take_recycled(bytes);
    std::memset(block, 1, bytes);
    EXPECT_LE(counted.peak_bytes(), bytes + bytes / 8 + 16) << bytes;
    give_recycled(block, bytes);
  }
}

/// How many of twice as many blocks as a thread may keep are its own when it asks for them again.
std::size_t kept_blocks() {
  std::vector<void*> blocks;
  const std::size_t count = 2 * kRecycledBytesMax / kRecycledBlockBytesMax;
  for (std::size_t i = 0; i < count; ++i) blocks.push_back(take_recycled(kRecycledBlockBytesMax));
  const AllocationCount counted;
  for (void* const block : blocks) give_recycled(block, kRecycledBlockBytesMax);
  std::size_t again = 0;
  for (void*& block : blocks) {
    const std::size_t before = counted.allocations();
    block = take_recycled(kRecycledBlockBytesMax);
    if (counted.allocations() == before) ++again;
  }
  for (void* const block : blocks) give_recycled(block, kRecycledBlockBytesMax);
  return again;
}

TEST(RecycledMemory, KeepsNoMoreThanItsBound) {
  if (!AllocationCount::available()) GTEST_SKIP() << "a sanitizer owns the allocator";
  std::thread([] { EXPECT_EQ(kept_blocks(), kRecycledBytesMax / kRecycledBlockBytesMax); }).join();
}

TEST(RecycledMemory, ReturnsSmallBlocksFromTheThreadThatFreesThem) {
  if (!AllocationCount::available()) GTEST_SKIP() << "a sanitizer owns the allocator";
  constexpr std::size_t kBytes = 700;
  std::vector<void*> blocks(160);
  for (void*& block : blocks) block = take_recycled(kBytes);
  std::thread([&] {
    for (void* const block : blocks) give_recycled(block, kBytes);
  }).join();
  const AllocationCount counted;
  for (void*& block : blocks) block = take_recycled(kBytes);
  EXPECT_LE(counted.allocations(), 64U) << "what the other thread kept";
  std::ranges::sort(blocks);
  EXPECT_EQ(std::ranges::adjacent_find(blocks), blocks.end());
  for (void* const block : blocks) give_recycled(block, kBytes);
}

TEST(RecycledMemory, MayBeGivenBackOnAnotherThread) {
  std::vector<int, RecyclingAllocator<int>> numbers(1000, 7);
  std::thread([moved = std::move(numbers)] { EXPECT_EQ(moved[999], 7); }).join();
  std::vector<int, RecyclingAllocator<int>> others(1000, 8);
  EXPECT_EQ(others[0], 8);
}

}  // namespace
}  // namespace braid::protocol::recycled_memory_test
