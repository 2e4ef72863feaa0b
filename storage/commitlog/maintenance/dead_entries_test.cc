#include "storage/commitlog/maintenance/dead_entries.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "storage/relocation/layout_space.h"
#include "storage/testing/env/interleaved_file_system.h"
#include "storage/testing/test_store.h"

namespace braid::storage::dead_entries_test {
namespace {

// The punch stalls before each of its reads in turn. Meanwhile its file is freed, and the log grows by several files.
TEST(DeadEntries, AStalledPunchDoesNotChangeTheFileThatReusesItsBlocks) {
  for (int stalled_call = 0;; ++stalled_call) {
    SCOPED_TRACE(stalled_call);
    std::function<void()> stall;
    int calls_left = stalled_call;
    TestStore log([&](FileSystem& files) {
      return std::make_unique<InterleavedFileSystem>(files, [&](std::uint64_t) {
        if (stall && calls_left-- == 0) std::exchange(stall, nullptr)();
      });
    });
    const PartitionId id = log.create("topic");
    const auto append = [&](int count) {
      for (int i = 0; i < count; ++i) log.append(id, 4000);
      log.settle();
    };
    append(40);
    log.trim(id, Offset{40});
    log.settle();
    const LayoutSpace::Punch punch = space_of(log.store(), log.store_files())->prepare_punch();
    stall = [&] {
      log.trim(id, log.store().view(id).end);
      log.settle();
      append(150);
    };
    const Result<PunchOutcome> punched = punch(LogPosition{0}, LentBytes::kWait, [] { return protocol::ok(); });
    if (std::exchange(stall, nullptr)) {
      EXPECT_GT(stalled_call, 2);
      EXPECT_EQ(punched.value(), PunchOutcome::kDone);
      return;
    }
    ASSERT_TRUE(log.close_and_open());
    ASSERT_EQ(log.difference_to_model(), "");
  }
}

}  // namespace
}  // namespace braid::storage::dead_entries_test
