// Freed log files that become the log's next: what they held before is never taken for what they hold now.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/relocation/layout_space.h"
#include "storage/testing/recycled_log.h"

namespace braid::storage::store_recycling_test {
namespace {

using Kind = RecoveryFinding::Kind;

const PowerCut kKilled{CutVariant::kKeepAll, 0};
const PowerCut kUnsyncedLost{CutVariant::kDropUnsynced, 0};

std::vector<std::string> names_of(MemoryFileSystem& files) {
  std::vector<std::string> names;
  for (const DirectoryEntry& entry : *files.list("commitlog")) names.push_back(entry.name);
  return names;
}

class StoreRecycling : public testing::Test, public RecycledLog {
 protected:
  /// Opens what is left, and expects all of the model; epochs rise when the log may have been cut.
  void expect_all_after(PowerCut cut) {
    ASSERT_TRUE(store.reopen_after(cut));
    if (store.report().was_cut) store.model().raise_epochs();
    EXPECT_EQ(store.difference_to_model(), "");
    EXPECT_FALSE(store.report().has(Kind::kBadEntry));
    busy = store.named("busy");
  }
};

TEST_F(StoreRecycling, GoesOnInAFreedFileWithoutTakingSpaceOrWritingZeros) {
  const std::uint64_t allocated = store.files().calls(Operation::kAllocate);
  const auto before = names_of(store.files());
  for (int i = 0; i < 600; ++i) {
    append();
    if (i % 5 == 0) store.trim(busy, store.store().view(busy).end);
    store.settle();
  }
  EXPECT_TRUE(is_recycled(active_file()));
  EXPECT_EQ(store.files().calls(Operation::kAllocate), allocated);
  EXPECT_LE(names_of(store.files()).size(), before.size() + 1);
  EXPECT_EQ(store.difference_to_model(), "");
}

TEST_F(StoreRecycling, ReadsNothingFromTheLogInTheSteadyState) {
  const std::unique_ptr<LayoutSpace> space = space_of(store.store());
  int reads = 0;
  int closed_files = 0;
  store.files().observe([&](const MemoryCall& call) {
    if (call.operation == Operation::kRead && call.path.starts_with("commitlog/")) ++reads;
  });
  for (int i = 0; i < 600; ++i) {
    append();
    if (i % 50 == 0) store.trim(busy, store.store().view(busy).end);
    store.settle();
    for (const SharedFile& file : space->shared_files())
      if (!file.active && space->load(file).has_value()) ++closed_files;
  }
  store.files().observe({});
  EXPECT_TRUE(is_recycled(active_file()));
  EXPECT_GT(closed_files, 0);
  EXPECT_EQ(reads, 0);
}

TEST_F(StoreRecycling, StaleEntriesOfTheFilesEarlierLifeBehindTheTailAreNeverTaken) {
  end_at_an_old_entry();
  const LogPosition end_before = end();
  expect_all_after(kKilled);
  EXPECT_EQ(store.report().end, end_before);
  append();
  store.settle();
  expect_all_after(kKilled);
}

TEST_F(StoreRecycling, AStopThatCameTooSoonRaisesTheEpochsSinceNobodyKnowsWhetherSomethingWasLost) {
  append(1000, Durability::kWritten);
  store.write();
  ASSERT_TRUE(store.reopen_after(kUnsyncedLost));
  EXPECT_TRUE(store.report().was_cut);
  EXPECT_FALSE(store.report().has(Kind::kTornTail)) << "what was there before is not kept aside";
  EXPECT_TRUE(store.files().list("cut")->empty());
}

TEST_F(StoreRecycling, ACleanStopRaisesNoEpochAndLeavesNoPool) {
  ASSERT_TRUE(store.close_and_open());
  EXPECT_FALSE(store.report().was_cut);
  EXPECT_EQ(store.difference_to_model(), "");
  for (const std::string& name : names_of(store.files())) EXPECT_FALSE(is_pooled_file(name)) << name;
}

TEST_F(StoreRecycling, AStartRemovesWhatIsLeftOfThePool) {
  const std::string left = pooled_file_path(LogPosition{0});
  ASSERT_TRUE(store.files().open(left, {.mode = OpenMode::kCreate}).has_value());
  expect_all_after(kKilled);
  EXPECT_FALSE(store.files().open(left, {}).has_value());
}

TEST_F(StoreRecycling, ANewHeaderOverAnOldPayloadIsATornTail) {
  // The sectors behind the first of an entry hold what they held before.
  const std::string path = log_file_path(active_file());
  const auto at = static_cast<std::uint64_t>(end().value % kFileBytes);
  Bytes before(4096);
  {
    const auto file = store.files().open(path, {});
    ASSERT_EQ(*(*file)->read(at, before), before.size());
  }
  const LogPosition torn = end();
  append(1000, Durability::kWritten);
  store.write();
  const std::uint64_t kept = at + 88 + 512 - (at + 88) % 512;  // its header, and what shares a sector with it
  ASSERT_TRUE(store.files().damage(path, kept, ByteView(before).subspan(kept - at)).has_value());
  StoreModel::truncate(store.expected(busy), Offset{store.expected(busy).end.value - 2});
  expect_all_after(kKilled);
  EXPECT_EQ(store.report().end, torn);
  ASSERT_TRUE(store.report().has(Kind::kTornTail));
  EXPECT_FALSE(store.files().list("cut")->empty());
}

TEST_F(StoreRecycling, AFileThatIsReadFromTheLogIsServedAsItIsNow) {
  std::vector<Appended> appended;
  for (int i = 0; i < 400; ++i) {  // more than the tail keeps
    appended.push_back(append());
    store.settle();
  }
  for (const Appended& batch : appended) {
    const auto read = store.store().read(*store.store().plan_read(busy, {batch.base, batch.end, 1}));
    ASSERT_TRUE(read.has_value());
    ASSERT_EQ(read->batches.size(), 1U);
  }
  EXPECT_EQ(store.difference_to_model(), "");
}

TEST_F(StoreRecycling, WithoutADerivedFileAllIsFoundAgain) {
  ASSERT_TRUE(store.store().close().has_value());
  for (const char* const slot : {"checkpoint/0", "checkpoint/1"})
    static_cast<void>(store.files().remove_file(slot).has_value());
  ASSERT_TRUE(store.open());
  EXPECT_EQ(store.report().findings_count, 0);
  EXPECT_EQ(store.difference_to_model(), "");
}

TEST(StoreRolling, PassesTheReusedFilesThatArePreparedAhead) {
  TestStore log;
  log.options().prepared_bytes_min = log.options().prepared_bytes_max = 4 * RecycledLog::kFileBytes;
  ASSERT_TRUE(log.open());
  const PartitionId id = log.create("topic");
  const auto reused_files = [&] {
    return std::ranges::count(log.store().background().spare_files(), true, &SpareFile::is_in_log);
  };
  for (int i = 0; i < 200 && reused_files() < 3; ++i) {
    log.trim(id, log.append(id, 10'000).base);
    log.settle();
  }
  ASSERT_EQ(reused_files(), 3);
  log.store().background().roll();
  for (int file = 0; file < 6; ++file) log.settle();
  for (const SpareFile& spare : log.store().background().spare_files())
    EXPECT_GE(spare.position.value, 3 * RecycledLog::kFileBytes) << "the bytes of the first three files are gone";
  EXPECT_EQ(log.difference_to_model(), "");
}

/// A store with many dead files, of which chores take one away after the other.
class StoreFreeing : public testing::Test {
 protected:
  StoreFreeing() {
    for (int i = 0; i < 1000; ++i) store_.append(busy_, 1000);
    store_.settle();
    store_.trim(busy_, store_.store().view(busy_).end);
  }
  /// Writes, and does one chore. How many files went with it; none: there was nothing to do.
  std::optional<std::size_t> step() {
    store_.store().request_sync();
    const bool wrote = store_.write() == Step::kWorked;
    std::unique_ptr<Chore> chore = store_.store().background().next_chore({});
    if (chore == nullptr) return wrote ? std::optional<std::size_t>(0) : std::nullopt;
    const std::size_t before = names_of(store_.files()).size();
    chore->run();
    const std::size_t after = names_of(store_.files()).size();
    protocol::check(store_.store().background().finish(std::move(chore)).has_value(), "nothing fails here");
    return before > after ? before - after : 0;
  }

  TestStore store_;
  PartitionId busy_ = store_.create("busy");
};

TEST_F(StoreFreeing, TakesAwayOneFileAtATime) {
  std::size_t all = 0;
  while (const std::optional<std::size_t> gone = step()) {
    EXPECT_LE(*gone, 1U);
    all += *gone;
  }
  EXPECT_GE(all, 5U);
}

TEST_F(StoreFreeing, MakesBlocksThatRunShortBeforeTheNextFileGoes) {
  while (step() != 1U) continue;
  const Bytes batch = make_batch({.count = 1, .body_bytes = 1000, .timestamp_max = 5, .seed = 1});
  const auto has_room = [&] {
    return store_.store().reserve(store_.store().entry_bytes(batch.size()), Purpose::kProduce).has_value();
  };
  while (has_room()) {
    store_.append_batch(busy_, batch, Durability::kSynced);
    store_.write();
  }
  while (!has_room()) ASSERT_EQ(step(), 0U) << "appends wait while a file is taken away";
  std::size_t later = 0;
  while (const std::optional<std::size_t> gone = step()) later += *gone;
  EXPECT_GE(later, 3U) << "there were some left";
}

/// Twenty files are freed at once, while as many stay live.
class StorePool : public testing::Test {
 protected:
  StorePool() {
    for (const PartitionId partition : {expiring_, kept_})
      for (int i = 0; i < 260; ++i) store_.append(partition, 10'000);
    store_.settle();
  }
  void expire(PartitionId partition) {
    store_.trim(partition, store_.store().view(partition).end);
    store_.settle();
  }
  std::int64_t pooled_files() { return std::ranges::count_if(names_of(store_.files()), is_pooled_file); }
  void leave_free(std::uint64_t bytes) {
    const DiskSpace space = *store_.files().space();
    store_.files().set_capacity(space.total_bytes - space.available_bytes + bytes);
  }

  TestStore store_;
  PartitionId expiring_ = store_.create("expiring");
  PartitionId kept_ = store_.create("kept");
};

TEST_F(StorePool, GrowsAndShrinksWithTheLiveFiles) {
  expire(expiring_);
  EXPECT_EQ(pooled_files(), 3);
  expire(kept_);
  EXPECT_EQ(pooled_files(), 1);
}

TEST_F(StorePool, DoesNotGrowWithFilesThatAFewRecordsKeep) {
  const PartitionId quiet = store_.create("quiet");
  for (int i = 0; i < 260; ++i) {
    store_.append(kept_, 10'000);
    store_.append(quiet, 10);
  }
  expire(kept_);
  expire(expiring_);
  EXPECT_EQ(pooled_files(), 1);
}

TEST_F(StorePool, GivesUpItsSurplusWhenAnotherWriteFindsTheDiskFull) {
  expire(expiring_);
  ASSERT_EQ(pooled_files(), 3);
  store_.files().plan({.operation = Operation::kMakeDirectory, .path_prefix = "consumequeue", .error = ENOSPC});
  const PartitionId added = store_.create("added");
  for (int i = 0; i < 2000 && pooled_files() == 3; ++i) {
    store_.append(added, 100);
    store_.settle();
  }
  EXPECT_EQ(pooled_files(), 2);
}

TEST_F(StorePool, HasOneFileOnANearlyFullDisk) {
  leave_free(256 * 1024);
  store_.trim(expiring_, Offset{100});
  store_.settle();
  EXPECT_EQ(pooled_files(), 1);
}

}  // namespace
}  // namespace braid::storage::store_recycling_test
