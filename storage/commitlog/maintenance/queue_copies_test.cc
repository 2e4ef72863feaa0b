// Short ConsumeQueues get files that can be inspected, at no risk and almost no cost for the store.
#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/consumequeue/consume_queue_format.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/passing_file_system.h"
#include "storage/inspect/verify_shard.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/inspect_lines.h"
#include "storage/testing/test_store.h"

namespace braid::storage::queue_copies_test {
namespace {

constexpr std::size_t kBudget = 10;

/// Reports the space that the test chooses.
class ReportedSpace final : public PassingFileSystem {
 public:
  ReportedSpace(FileSystem& below, const DiskSpace& space) : PassingFileSystem(below), space_(space) {}
  Result<DiskSpace> space() override {
    TRY_DO(PassingFileSystem::space());
    return space_;
  }

 private:
  const DiskSpace& space_;
};

struct Site {
  Site() {
    store.append_without_tags();
    store.options().queue_copy_files_max = kBudget;
    store.options().queue_memory_bytes = 1000;  // 25 batches
    store.open();
  }

  /// Lets the store work for some seconds.
  void idle(int seconds = 3) {
    for (int second = 0; second <= seconds; ++second) store.settle(now_ms += 1000);
    store.settle(now_ms);  // writes the sync mark
  }
  /// A batch of two records, with the units that it must get.
  void append(PartitionId to) {
    const Appended appended = store.append(to, 40);
    const QueueUnit unit{appended.position.value,
                         static_cast<std::int32_t>(appended.end_position.value - appended.position.value)};
    std::array<std::byte, kQueueUnitBytes> bytes;
    encode(unit, bytes);
    for (int record = 0; record < 2; ++record) units[name_of(to)] += protocol::as_text(bytes);
  }
  PartitionId add(const std::string& topic) {
    const PartitionId id = store.create(topic);
    units.erase(topic + "/0");
    append(id);
    return id;
  }
  PartitionId add_partition(PartitionId sibling, std::int32_t queue) {
    const std::string name(store.store().view(sibling).name);
    const PartitionSpec spec{
        .topic = store.store().view(sibling).topic, .name = name, .queue = QueueId{queue}, .start = {}};
    store.model().create(spec);
    const PartitionId id = store.store().create(spec)->partition;
    append(id);
    return id;
  }
  void remove(PartitionId id) {
    const PartitionView view = store.store().view(id);
    store.model().partitions.erase({view.topic, view.queue.value});
    ASSERT_TRUE(store.store().remove(id).has_value());
  }

  std::string name_of(PartitionId id) {
    const PartitionView view = store.store().view(id);
    return std::string(view.name) + "/" + std::to_string(view.queue.value);
  }
  static std::string path(const std::string& queue) { return "consumequeue/" + queue + "/00000000000000000000"; }
  bool exists(const std::string& file) { return store.files().open(file, {}).has_value(); }
  bool shows(const std::string& queue) {
    return exists(path(queue)) && text_of(store.files(), path(queue)) == units.at(queue);
  }
  std::size_t count_files(const std::string& directory = "consumequeue") {
    std::size_t count = 0;
    const std::vector<DirectoryEntry> entries = store.files().list(directory).value();
    for (const DirectoryEntry& entry : entries)
      count += entry.kind == FileKind::kFile ? 1 : count_files(directory + "/" + entry.name);
    return count;
  }
  void expect_intact() {
    EXPECT_EQ(store.difference_to_model(), "");
    EXPECT_FALSE(store.report().has(RecoveryFinding::Kind::kBadQueue));
  }

  DiskSpace space{
      .total_bytes = 1U << 30, .available_bytes = 1U << 29, .total_inodes = 10'000, .available_inodes = 5000};
  TestStore store{[this](FileSystem& files) { return std::make_unique<ReportedSpace>(files, space); }};
  std::map<std::string, std::string> units;  // by "topic/queue"
  std::int64_t now_ms = 0;
};

class QueueCopiesTest : public testing::Test, protected Site {};

TEST_F(QueueCopiesTest, AShortQueueAppearsWhenIdleAndFollowsLaterRecords) {
  const PartitionId id = add("t");
  idle(1);
  EXPECT_EQ(count_files(), 0U);
  idle(1);
  EXPECT_TRUE(shows("t/0"));
  append(id);
  idle();
  EXPECT_TRUE(shows("t/0"));
  EXPECT_EQ(count_files(), 2U);
  expect_intact();
}

TEST_F(QueueCopiesTest, ACleanStopWritesThemAtOnce) {
  add_partition(add("t"), 1);
  ASSERT_TRUE(store.store().close().has_value());
  EXPECT_TRUE(shows("t/0"));
  EXPECT_TRUE(shows("t/1"));
}

TEST_F(QueueCopiesTest, NoneIsWrittenWhileUsersWriteButInternalTopicsDoNotCount) {
  add("quiet");
  const PartitionId busy = add("busy");
  const PartitionId internal = add("__consumer_offsets");
  for (int second = 0; second < 10; ++second, idle(0)) append(busy);
  EXPECT_EQ(count_files(), 0U);
  for (int second = 0; second < 4; ++second, idle(0)) append(internal);
  EXPECT_TRUE(shows("quiet/0"));
  EXPECT_TRUE(shows("busy/0"));
  EXPECT_EQ(count_files(), 4U);
}

TEST_F(QueueCopiesTest, ABudgetOfZeroWritesNone) {
  store.options().queue_copy_files_max = 0;
  ASSERT_TRUE(store.open());
  add("t");
  idle();
  ASSERT_TRUE(store.store().close().has_value());
  EXPECT_EQ(count_files(), 0U);
}

TEST_F(QueueCopiesTest, TheyCostNoFsyncNotEvenInTheNextWriteOut) {
  add("short");
  const PartitionId growing = add("growing");
  std::vector<std::string> synced;
  store.files().observe([&](const MemoryCall& call) {
    const bool syncs = call.operation == Operation::kSync || call.operation == Operation::kSyncDirectory;
    if (syncs && call.path.starts_with("consumequeue")) synced.emplace_back(call.path);
  });
  idle();
  ASSERT_TRUE(shows("short/0"));
  EXPECT_EQ(synced, std::vector<std::string>{});
  for (int batch = 0; batch < 30; ++batch) append(growing);
  idle();
  store.files().observe({});
  EXPECT_FALSE(synced.empty());
  for (const std::string& each : synced) EXPECT_FALSE(each.starts_with("consumequeue/short")) << each;
}

TEST_F(QueueCopiesTest, AnIdleStoreThenWritesNothingMoreAlsoAfterARestart) {
  for (int topic = 0; topic < 8; ++topic) add("t" + std::to_string(topic));
  idle();
  const std::uint64_t changes = store.files().changes();
  const std::uint64_t opens = store.files().calls(Operation::kOpen);
  idle(100);
  EXPECT_EQ(store.files().changes(), changes);
  EXPECT_EQ(store.files().calls(Operation::kOpen), opens);
  int writes = 0;
  store.files().observe([&](const MemoryCall& call) {
    writes += call.path.starts_with("consumequeue/") && call.changes_disk && call.operation != Operation::kOpen ? 1 : 0;
  });
  ASSERT_TRUE(store.close_and_open());
  idle(100);
  store.files().observe({});
  EXPECT_EQ(writes, 0);
}

TEST_F(QueueCopiesTest, TheBudgetHoldsAcrossRestartsAndDeletedTopicsReturnIt) {
  const PartitionId late = store.create("late");  // it precedes the others, but is still empty
  for (int topic = 0; topic < 8; ++topic) add("t" + std::to_string(topic));
  idle();
  EXPECT_EQ(count_files(), kBudget);
  append(late);
  for (const bool is_clean : {false, true}) {
    store.settle(now_ms);
    ASSERT_TRUE(is_clean ? store.close_and_open() : store.open());
    append(store.named("t4"));
    idle();
    EXPECT_EQ(count_files(), kBudget);
    EXPECT_TRUE(shows("t4/0"));
  }
  remove(store.named("t0"));
  remove(store.named("t1"));
  idle();
  EXPECT_EQ(count_files(), kBudget);
  EXPECT_TRUE(shows("late/0"));
  EXPECT_TRUE(shows("t5/0"));
  expect_intact();
}

TEST_F(QueueCopiesTest, PartitionsShareTheFileOfTheirTopicAndWrittenQueuesTakeNoBudget) {
  const PartitionId written = add("written");
  const PartitionId first = add("t");
  for (std::int32_t queue = 1; queue < 20; ++queue) add_partition(first, queue);
  idle();
  EXPECT_EQ(count_files(), kBudget);
  EXPECT_EQ(count_files("consumequeue/t"), kBudget - 2);
  for (int batch = 0; batch < 30; ++batch) append(written);
  idle();
  EXPECT_EQ(count_files("consumequeue/t"), kBudget);
}

TEST_F(QueueCopiesTest, ASmallVolumeHasASmallerBudget) {
  space.total_bytes = space.available_bytes = 4 * kVolumeBytesPerQueueCopy;
  ASSERT_TRUE(store.open());
  for (int topic = 0; topic < 5; ++topic) add("t" + std::to_string(topic));
  idle();
  EXPECT_EQ(count_files(), 4U);
}

TEST_F(QueueCopiesTest, ATaskWritesAFewAndAWriteStopsThePass) {
  store.options().queue_copy_files_max = 1000;
  ASSERT_TRUE(store.open());
  const PartitionId first = add("t");
  for (std::int32_t queue = 1; queue < 40; ++queue) add_partition(first, queue);
  idle(1);
  BackgroundWork& background = store.store().background();
  while (count_files() == 0) {
    std::unique_ptr<Chore> chore = background.next_chore(protocol::Instant(std::chrono::milliseconds(now_ms + 1000)));
    ASSERT_NE(chore, nullptr);
    chore->run();
    ASSERT_TRUE(background.finish(std::move(chore)).has_value());
  }
  append(first);
  idle(1);
  EXPECT_EQ(count_files(), 1 + kQueuesCopiedAtOnceMax);
  idle();
  EXPECT_EQ(count_files(), 41U);
  EXPECT_TRUE(shows("t/0"));
}

TEST_F(QueueCopiesTest, TheyWaitForSpaceAndForInodes) {
  for (std::uint64_t* const available : {&space.available_bytes, &space.available_inodes}) {
    const std::string topic = "t" + std::to_string(*available);
    const std::uint64_t plenty = std::exchange(*available, *available / 10);
    add(topic);
    idle(20);
    ASSERT_TRUE(store.close_and_open());
    idle(20);
    EXPECT_FALSE(exists("consumequeue/" + topic + "/topic-id"));
    *available = plenty;
    idle(6);
    EXPECT_TRUE(shows(topic + "/0"));
  }
}

TEST_F(QueueCopiesTest, AFullDiskDeletesThemButNoWrittenQueue) {
  add("short");
  const PartitionId written = add("written");
  add_partition(written, 1);
  idle();
  for (int batch = 0; batch < 30; ++batch) append(written);
  idle();
  ASSERT_TRUE(store.close_and_open());
  const PartitionId filling = store.create("__filling");
  store.settle(now_ms);
  const std::uint64_t plenty = std::exchange(space.available_bytes, space.total_bytes / 10);
  store.files().plan(
      {.operation = Operation::kAllocate, .path_prefix = "commitlog/", .for_ever = true, .error = ENOSPC});
  for (; store.store().reserve(9000, Purpose::kProduce).has_value(); store.settle(now_ms)) store.append(filling, 8000);
  idle();
  EXPECT_EQ(store.files().list("consumequeue")->size(), 1U);
  EXPECT_EQ(count_files(), 2U);
  EXPECT_TRUE(shows("written/0"));
  store.files().clear_faults();
  space.available_bytes = plenty;
  idle(6);
  EXPECT_TRUE(shows("short/0"));
  EXPECT_TRUE(shows("written/1"));
  expect_intact();
}

TEST_F(QueueCopiesTest, ACopyFollowsTruncationsAndTheLogStart) {
  const PartitionId id = add("t");
  append(id);
  append(id);
  idle();
  ASSERT_TRUE(store.store().truncate(id, Offset{2}).has_value());
  StoreModel::truncate(store.expected(id), Offset{2});
  units["t/0"].resize(2 * kQueueUnitBytes);
  append(id);
  idle();
  EXPECT_TRUE(shows("t/0"));
  store.trim(id, Offset{1});
  std::array<std::byte, kQueueUnitBytes> filler;
  encode(kFillerUnit, filler);
  units["t/0"].replace(0, kQueueUnitBytes, protocol::as_text(filler));
  idle();
  EXPECT_TRUE(shows("t/0"));
  store.trim(id, Offset{4});
  idle();
  EXPECT_FALSE(exists(path("t/0")));
  EXPECT_TRUE(store.files().list("consumequeue/t/0").has_value());
}

TEST_F(QueueCopiesTest, TheCopyOfAnEarlierRunGoesWithItsRecords) {
  add("t");
  ASSERT_TRUE(store.close_and_open());
  store.trim(store.named("t"), Offset{2});
  idle();
  EXPECT_FALSE(exists(path("t/0")));
}

TEST_F(QueueCopiesTest, AQueueThatBeginsFarIntoAFileGetsNone) {
  const PartitionId id = store.create("t");
  ASSERT_TRUE(store.store().reset(id, Offset{250'000}).has_value());
  store.append(id);
  idle();
  EXPECT_EQ(count_files(), 0U);
}

TEST_F(QueueCopiesTest, ACopyChangesItsFormatWithTheQueue) {
  const PartitionId id = add("t");
  idle();
  store.store().queue_formats().configure({.others = QueueSetting::kCompact});
  idle();
  EXPECT_FALSE(exists(path("t/0")));
  OpenFiles open_files(store.files(), 1);
  std::array<QueueUnit, 2> read;
  const QueueName name = store.store().state().partition(id)->identity->queue_name();
  ASSERT_TRUE(ConsumeQueueFiles(store.files(), open_files, "consumequeue").read(name, Offset{0}, read).has_value());
  EXPECT_EQ(read[1], decode(protocol::as_bytes(units["t/0"]).first<kQueueUnitBytes>()));
  store.store().queue_formats().configure({.others = QueueSetting::kRocketMq});
  idle();
  EXPECT_TRUE(shows("t/0"));
  EXPECT_EQ(count_files(), 2U);
}

TEST_F(QueueCopiesTest, AQueueThatCannotBeCopiedDoesNotHoldUpTheOthers) {
  add("broken");
  add("t");
  store.files().plan({.operation = {}, .path_prefix = "consumequeue/broken", .for_ever = true});
  idle();
  EXPECT_TRUE(shows("t/0"));
  const std::uint64_t opens = store.files().calls(Operation::kOpen);
  idle(100);
  EXPECT_EQ(store.files().calls(Operation::kOpen), opens);
  EXPECT_TRUE(store.store().close().has_value());
}

/// A site at which the next pass looks at an earlier run's copies, extends one, deletes one, and makes new ones: beside
/// a written queue, and for a new topic.
std::unique_ptr<Site> site_before_a_pass() {
  auto site = std::make_unique<Site>();
  site->add("extended");
  site->add("emptied");
  const PartitionId written = site->add("written");
  for (int batch = 0; batch < 30; ++batch) site->append(written);
  site->idle();
  EXPECT_TRUE(site->store.close_and_open());
  site->idle();
  site->append(site->store.named("extended"));
  site->store.trim(site->store.named("emptied"), Offset{2});
  site->add_partition(site->store.named("written"), 1);
  site->add("new");
  site->idle(1);
  return site;
}

void expect_all_copies(Site& site) {
  for (const char* const queue : {"extended/0", "written/0", "written/1", "new/0"})
    EXPECT_TRUE(site.shows(queue)) << queue;
  EXPECT_LE(site.count_files(), kBudget);
  site.expect_intact();
}

/// Write-outs take the copies over, and must then survive a power loss without the log's help.
void expect_durable_write_outs(Site& site) {
  for (const PartitionId id : site.store.store().partitions())
    for (int batch = 0; batch < 30; ++batch) site.append(id);
  site.store.settle(site.now_ms);
  ASSERT_TRUE(site.store.store().close().has_value());
  ASSERT_TRUE(site.store.reopen_after({CutVariant::kDropUnsynced}));
  for (const auto& [id, partition] : site.store.store().state().partitions()) EXPECT_TRUE(partition.queue.uses_files());
  site.expect_intact();
}

std::uint64_t count_calls(MemoryFileSystem& files, const std::function<void()>& action) {
  std::uint64_t calls = 0;
  files.observe([&](const MemoryCall& /*call*/) { ++calls; });
  action();
  files.observe({});
  return calls;
}

TEST(QueueCopyFaults, AFailureAtAnyStepLeavesTheStoreWorking) {
  const auto sample = site_before_a_pass();
  const std::uint64_t calls = count_calls(sample->store.files(), [&] { sample->idle(); });
  ASSERT_GT(calls, 20U);
  for (std::uint64_t nth = 1; nth <= calls; ++nth) {
    for (const int error : {EIO, ENOSPC}) {
      SCOPED_TRACE("call " + std::to_string(nth) + ", error " + std::to_string(error));
      const auto site = site_before_a_pass();
      site->store.files().plan({.operation = {}, .nth = nth, .for_ever = error == ENOSPC, .error = error});
      site->idle();
      site->store.files().clear_faults();
      ASSERT_FALSE(site->store.store().progress().failed);
      ASSERT_TRUE(site->store.store().reserve(100, Purpose::kProduce).has_value());
      if (error == ENOSPC) {
        expect_durable_write_outs(*site);
        continue;
      }
      site->append(site->store.named("extended"));
      site->idle(6);
      expect_all_copies(*site);
    }
  }
}

TEST(QueueCopyFaults, APowerLossAtAnyStepIsNoDamageAndTheNextRunRepairsTheCopies) {
  const auto sample = site_before_a_pass();
  const std::uint64_t before = sample->store.files().changes();
  sample->idle();
  const std::uint64_t changes = sample->store.files().changes() - before;
  ASSERT_GT(changes, 8U);
  for (std::uint64_t done = 0; done <= changes; ++done) {
    for (const CutVariant variant : kCutVariants) {
      SCOPED_TRACE(std::string(storage::name_of(variant)) + " after " + std::to_string(done) + " changes");
      const auto site = site_before_a_pass();
      site->store.files().cut_power_after(done);
      site->idle();
      ASSERT_TRUE(site->store.reopen_after({variant, done}));
      InspectLines lines;
      EXPECT_EQ(verify_shard(site->store.files(), "", InspectFormat::kText, lines).findings, 0U)
          << lines.findings.front();
      if (done % 2 == 0) {
        site->idle();
        expect_all_copies(*site);
      }
      expect_durable_write_outs(*site);
    }
  }
}

TEST_F(QueueCopiesTest, AWriteOutMakesACopyDurableInADirectoryThatWasSyncedBefore) {
  const PartitionId written = add("t");
  for (int batch = 0; batch < 30; ++batch) append(written);
  idle();
  for (const PartitionId id : {add_partition(written, 1), add("u")}) {
    idle();
    for (int batch = 0; batch < 30; ++batch) append(id);
    store.settle(now_ms);
    const std::string queue = name_of(id);
    EXPECT_EQ(text_of(*store.files().after_cut({CutVariant::kDropUnsynced}), path(queue)), units[queue]) << queue;
  }
  ASSERT_TRUE(store.store().close().has_value());
  ASSERT_TRUE(store.reopen_after({CutVariant::kDropUnsynced}));
  expect_intact();
}

}  // namespace
}  // namespace braid::storage::queue_copies_test
