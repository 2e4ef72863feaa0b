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
    const LayoutSpace::Punch punch = space_of(log.store())->prepare_punch();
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

/// Both checkpoints point between deleted batches of the first log file.
class PunchedLog : public testing::TestWithParam<bool> {
 protected:
  void append(int count) {
    for (int i = 0; i < count; ++i) log_.append(log_.named("topic"), 4000);
    log_.settle();
  }
  void checkpoint() {
    log_.store().background().checkpoints().request();
    log_.settle();
  }

  TestStore log_;
};

TEST_P(PunchedLog, CanBeReplayedFromEitherCheckpoint) {
  log_.options().checkpoint_interval_bytes = 1 << 30;
  ASSERT_TRUE(log_.open());
  log_.create("topic");
  for (int slot = 0; slot < 2; ++slot) {
    append(8);
    checkpoint();
  }
  append(24);
  if (GetParam()) {
    ASSERT_TRUE(log_.open());
  }
  log_.trim(log_.named("topic"), Offset{50});
  log_.settle();
  const std::uint64_t free_bytes = log_.files().space()->available_bytes;
  const LayoutSpace::Punch punch = space_of(log_.store())->prepare_punch();
  ASSERT_EQ(punch(LogPosition{0}, LentBytes::kWait, [] { return protocol::ok(); }).value(), PunchOutcome::kDone);
  EXPECT_GT(log_.files().space()->available_bytes, free_bytes + 65'536);

  for (const char* const used : {"checkpoint/1", "checkpoint/0"}) {
    ASSERT_TRUE(log_.open());
    EXPECT_GT(log_.report().scanned_from, LogPosition{0}) << used;
    EXPECT_EQ(log_.report().findings_count, 0) << used;
    EXPECT_EQ(log_.difference_to_model(), "") << used;
    ASSERT_TRUE(log_.files().remove_file(used).has_value());
  }
}

INSTANTIATE_TEST_SUITE_P(Checkpoints, PunchedLog, testing::Bool(),
                         [](const auto& test) { return test.param ? "of_an_earlier_run" : "of_this_run"; });

}  // namespace
}  // namespace braid::storage::dead_entries_test
