// A punch stalls before each of its reads in turn, while its segment's file name passes to another segment.
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "storage/segment/segment.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/interleaved_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::stalled_punch_test {
namespace {

void append_records(CleanedStore& world) {
  world.appended.clear();
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(world.append(0, {{"k", std::string(10'000, 'v')}}));
}

void expect_new_records_to_survive(const std::function<void(CleanedStore&)>& replace_partition) {
  for (int stalled_call = 0;; ++stalled_call) {
    SCOPED_TRACE(stalled_call);
    std::function<void()> stall;
    int calls_left = stalled_call;
    MemoryFileSystem disk;
    InterleavedFileSystem files(disk, [&](std::uint64_t) {
      if (stall && calls_left-- == 0) std::exchange(stall, nullptr)();
    });
    CleanedStore world(files, Layout::kPartition);
    world.segment_bytes = 1 << 20;
    ASSERT_TRUE(world.open().has_value());
    world.create(0, CleaningPolicy{});
    append_records(world);
    ASSERT_TRUE(world.store->trim(world.id(0), Offset{8}).has_value());
    world.settle();
    const std::shared_ptr<Segment> segment = world.store->layout().first_segment(world.id(0));
    stall = [&] {
      replace_partition(world);
      append_records(world);
    };
    const Result<PunchOutcome> punched = segment->punch_below(Offset{8}, LentBytes::kWait);
    if (std::exchange(stall, nullptr)) {
      EXPECT_GT(stalled_call, 2);
      EXPECT_EQ(punched.value(), PunchOutcome::kDone);
      return;
    }
    ASSERT_TRUE(world.consume(0) == world.appended_from(0, 0));
  }
}

TEST(StalledPunch, DoesNotChangeANewTopicOfTheSameName) {
  expect_new_records_to_survive([](CleanedStore& world) {
    ASSERT_TRUE(world.store->remove(world.id(0)).has_value());
    world.settle();
    world.create(0, CleaningPolicy{});
  });
}

TEST(StalledPunch, DoesNotChangeThePartitionAfterAReset) {
  expect_new_records_to_survive(
      [](CleanedStore& world) { ASSERT_TRUE(world.store->reset(world.id(0), Offset{0}).has_value()); });
}

}  // namespace
}  // namespace braid::storage::stalled_punch_test
