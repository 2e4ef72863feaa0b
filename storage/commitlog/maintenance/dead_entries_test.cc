#include "storage/commitlog/maintenance/dead_entries.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "storage/relocation/layout_space.h"
#include "storage/testing/env/interleaved_file_system.h"
#include "storage/testing/test_store.h"

namespace braid::storage::dead_entries_test {
namespace {

Result<DeadEntries::Progress> punch_first_file(DeadEntries& dead) {
  return dead.punch(LogPosition{0}, LogPosition{0}, LentBytes::kWait, [](std::int64_t) { return true; });
}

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
    const auto dead = space_of(log.store())->dead_entries();
    stall = [&] {
      log.trim(id, log.store().view(id).end);
      log.settle();
      append(150);
    };
    const auto punched = punch_first_file(*dead);
    if (std::exchange(stall, nullptr)) {
      EXPECT_GT(stalled_call, 2);
      EXPECT_EQ(punched.value().outcome, PunchOutcome::kDone);
      return;
    }
    ASSERT_TRUE(log.close_and_open());
    ASSERT_EQ(log.difference_to_model(), "");
  }
}

// The deleted batches lie singly between live ones, and their headers begin at every place within a sector.
TEST(DeadEntries, FreeABatchWhoseHeaderSpansTwoSectorsAndSurviveATornWriteOfIt) {
  constexpr int kRuns = 64;
  TestStore log;
  const PartitionId live = log.create("live");
  const PartitionId deleted = log.create("deleted");
  for (std::size_t run = 0; run < kRuns; ++run) {
    log.append(deleted, 12'288 - 150);
    log.append(live, 512 - 150 + 8 * (run % 9 + 1));
  }
  for (int i = 0; i < 40; ++i) log.append(live, 4000);
  log.trim(deleted, log.store().view(deleted).end);
  log.settle();
  std::vector<std::unique_ptr<MemoryFileSystem>> images;
  int holes = 0;
  log.files().observe([&](const MemoryCall& call) {
    if (call.operation == Operation::kSync)
      for (int i = 0; i < 4; ++i) images.push_back(log.files().after_cut({CutVariant::kTornPage, images.size()}));
    holes += call.operation == Operation::kWrite ? 1 : 0;
  });
  const auto dead = space_of(log.store())->dead_entries();
  for (const LogPosition file : log.store().state().files()) {
    if (file == *log.store().state().files().rbegin()) break;
    ASSERT_TRUE(dead->punch(file, file, LentBytes::kWait, [](std::int64_t) { return true; }).has_value());
  }
  log.files().observe({});
  EXPECT_GE(holes, kRuns - 3);
  log.options().from_log_only = true;
  for (const auto& image : images) {
    const auto survivor = CommitLogStore::open(*image, log.options(), {}).value();
    EXPECT_EQ(survivor->report().findings_count, 0);
    EXPECT_EQ(difference(*survivor, log.model()), "");
  }
}

TEST(DeadEntries, LeaveTheProducerStateOfTheirBatchesToAReplay) {
  TestStore log;
  const PartitionId id = log.create("topic");
  log.append(log.create("pin"), 100);
  for (int i = 0; i < 10; ++i) log.append(id, 4000);
  log.store().keep_state(id, Offset{20}, protocol::as_bytes("producers"));
  ASSERT_TRUE(log.store().persist_state(id).has_value());
  for (int i = 0; i < 30; ++i) log.append(id, 4000);
  log.trim(id, Offset{70});
  log.settle();
  ASSERT_TRUE(punch_first_file(*space_of(log.store())->dead_entries()).has_value());
  ASSERT_LT(log.files().open(log_file_path(LogPosition{0}), {}).value()->allocated_bytes().value(), 40'000U);
  log.options().from_log_only = true;
  ASSERT_TRUE(log.open());
  const PartitionView view = log.store().view(log.named("topic"));
  EXPECT_EQ(view.kept_as_of, Offset{20});
  EXPECT_EQ(protocol::as_text(view.kept_state), "producers");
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
  ASSERT_EQ(punch_first_file(*space_of(log_.store())->dead_entries()).value().outcome, PunchOutcome::kDone);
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
