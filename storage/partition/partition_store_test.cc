// What the partition layout promises beyond store_contract_test.
#include "storage/partition/partition_store.h"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "protocol/records/record_batch.h"
#include "protocol/testing/document_example.h"
#include "storage/errors.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/small_partition_store.h"
#include "storage/testing/test_batch.h"

namespace braid::storage::partition_store_test {
namespace {

using namespace std::chrono_literals;
using Numbers = std::vector<std::int64_t>;
constexpr const char* kFirstLog = "orders-0/00000000000000000000.log";

PartitionSpec orders(std::int32_t queue, std::uint64_t topic = 2) {
  return {protocol::uuid_from_halves(1, topic), "orders", QueueId{queue}, Offset{0}};
}

/// A store with the partition orders-0. Every batch has two records and 1,000 bytes.
struct Rig {
  Rig() {
    expect_ok(open());
    create(0);
    expect_ok(work());
  }
  Result<void> open() {
    store.reset();
    report = {};
    TRY(store, PartitionStore::open(files, options, report));
    return protocol::ok();
  }
  Result<void> lose_power() {
    store.reset();
    files.restart({CutVariant::kDropUnsynced, 0});
    return open();
  }
  PartitionId id(std::int32_t queue = 0) const { return store->find(orders(0).topic, QueueId{queue}).value(); }
  void create(std::int32_t queue) const { EXPECT_TRUE(store->create(orders(queue)).has_value()); }
  Result<void> append(std::int32_t queue = 0, std::int64_t timestamp = 0) const {
    const Bytes bytes = make_batch({.count = 2, .body_bytes = 939, .timestamp_max = timestamp});
    TRY(Reservation reservation, store->reserve(store->entry_bytes(bytes.size()), Purpose::kProduce));
    store->append(id(queue), {bytes, LeaderEpoch{0}, {}, durability, wall, policy}, reservation);
    return protocol::ok();
  }
  void fill(int batches) {
    for (int i = 0; i < batches; ++i) expect_ok(append());
    expect_ok(work());
  }
  Result<void> work(std::chrono::milliseconds later = {}) {
    now += later;
    TRY_DO(store->write_out(now));
    while (std::unique_ptr<Chore> task = store->next_chore(now)) {
      task->run();
      TRY_DO(store->finish(std::move(task)));
    }
    return protocol::ok();
  }
  Numbers bases() const {
    Numbers all;
    for (const SegmentInfo& segment : store->segments(id())) all.push_back(segment.base.value);
    return all;
  }
  Result<ReadBatches> read(std::int64_t from = 0) const {
    return store->read(store->plan_read(id(), {Offset{from}, Offset{INT64_MAX}, SIZE_MAX}).value());
  }

  MemoryFileSystem files;
  PartitionOptions options = small_partition_options();
  PartitionReport report;
  SegmentPolicy policy{.bytes = 3000, .roll_ms = 100, .index_interval_bytes = 500};
  Durability durability = Durability::kSynced;
  protocol::Instant now{};
  protocol::WallTime wall{};
  std::unique_ptr<PartitionStore> store;
};

class PartitionStoreTest : public testing::Test, public Rig {};

TEST_F(PartitionStoreTest, WritesKafkasTextFiles) {
  fill(1);
  ASSERT_TRUE(store->start_epoch(id(), LeaderEpoch{3}).has_value());
  expect_ok(work());
  EXPECT_EQ(text_of(files, "orders-0/leader-epoch-checkpoint"), "0\n2\n0 0\n3 2\n");
  EXPECT_EQ(text_of(files, "orders-0/partition.metadata"), "version: 0\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg");
  expect_ok(lose_power());
  EXPECT_EQ(text_of(files, "orders-0/leader-epoch-checkpoint"), "0\n2\n0 0\n3 2\n");
}

TEST(CatalogFormat, MatchesTheDocument) {
  MemoryFileSystem files;
  CatalogEntry entry{.directory = "orders-0", .spec = orders(0)};
  entry.epochs.begin(LeaderEpoch{0}, Offset{0});
  entry.segments.push_back(
      {.end = Offset{2}, .bytes = 1000, .first_timestamp = 5, .timestamp_max = 5, .timestamp_max_offset = Offset{1}});
  expect_ok(Catalog(files, 0).commit({&entry, 1}));
  std::string expected;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/partition_layout.md", "catalog"))
    expected += protocol::as_text(line.bytes);
  EXPECT_EQ(text_of(files, kCatalogPath), expected);
}

TEST(CatalogFault, AFullDiskPostponesCompactionOnlyBeforeTheRename) {
  MemoryFileSystem files;
  Catalog catalog(files, 0);
  expect_ok(catalog.rewrite());
  files.plan({.operation = Operation::kWrite, .error = ENOSPC});
  expect_ok(catalog.compact());
  files.plan({.operation = Operation::kSyncDirectory, .error = ENOSPC});
  EXPECT_EQ(catalog.compact().error(), make_error_code(StorageErrc::failed));
}

TEST_F(PartitionStoreTest, RollsBySizeByTimeAndByIndexSize) {
  for (const std::int64_t timestamp : {0, 0, 0, 0, 100, 101, 101}) expect_ok(append(0, timestamp));
  expect_ok(work());
  policy.index_bytes = 8;
  fill(1);
  EXPECT_EQ(bases(), (Numbers{0, 6, 10, 14}));
}

// Erasure cannot remove a segment that is still being appended to.
TEST_F(PartitionStoreTest, RollsByTheClockIfTimestampsDoNotAdvance) {
  policy.bytes = 1 << 20;
  for (const std::int64_t wall_ms : {1000, 1100, 1101, 1102, 500}) {
    wall.milliseconds = wall_ms;
    fill(1);
  }
  EXPECT_EQ(bases(), (Numbers{0, 4, 8}));
}

TEST_F(PartitionStoreTest, ARestartDoesNotPostponeTheRollOfASegmentWithDeletedRecords) {
  fill(2);
  ASSERT_TRUE(store->trim(id(), Offset{2}).has_value());
  expect_ok(work());
  expect_ok(lose_power());
  wall.milliseconds = 101;
  fill(1);
  EXPECT_EQ(bases(), (Numbers{0, 4}));
}

TEST_F(PartitionStoreTest, AGroupCostsOneWriteAndOneParallelFsyncPerPartition) {
  options.io_threads = 3;
  expect_ok(open());
  for (std::int32_t queue = 1; queue < 6; ++queue) create(queue);
  for (std::int32_t queue = 0; queue < 4; ++queue) expect_ok(append(queue));
  expect_ok(work());
  std::mutex mutex;
  std::condition_variable arrived;
  int syncs = 0;
  files.observe([&](const MemoryCall& call) {
    if (call.operation != Operation::kSync) return;
    std::unique_lock lock(mutex);
    ++syncs;
    arrived.notify_all();
    EXPECT_TRUE(arrived.wait_for(lock, 30s, [&] { return syncs >= 4; }));
  });
  const std::uint64_t changes = files.changes();
  for (std::int32_t i = 0; i < 8; ++i) expect_ok(append(i % 4));
  expect_ok(work());
  EXPECT_EQ(syncs, 4);
  EXPECT_EQ(files.changes() - changes, 8U);
}

TEST_F(PartitionStoreTest, AsyncWritesAreSyncedByTimeAndTheirLossStartsANewEpoch) {
  durability = Durability::kWritten;
  fill(1);
  EXPECT_LT(store->progress().synced, store->progress().written);
  EXPECT_EQ(store->next_write_out(), now + options.bounds.interval);
  expect_ok(work(options.bounds.interval));
  fill(1);
  expect_ok(lose_power());
  EXPECT_EQ(store->view(id()).epochs.back(), (EpochStart{LeaderEpoch{1}, Offset{2}}));
}

TEST_F(PartitionStoreTest, AsyncWritesWaitOnlyIfTheBackgroundSyncFallsBehind) {
  options.bounds.bytes = 4000;
  durability = Durability::kWritten;
  expect_ok(open());
  store->concurrent_work()->set_concurrent(true);
  fill(2);
  EXPECT_TRUE(store->concurrent_work()->wants_background_sync());
  EXPECT_EQ(store->progress().synced, LogPosition{0});
  fill(2);
  EXPECT_EQ(store->progress().synced, store->progress().written);
}

TEST_F(PartitionStoreTest, GathersTheWritesThatAreAboutToReturn) {
  using std::chrono::milliseconds;
  policy.bytes = 1 << 20;
  store->concurrent_work()->set_concurrent(true);
  fill(1);
  bool has_overlapped = false;
  files.observe([&](const MemoryCall& call) {
    if (call.operation == Operation::kSync && !std::exchange(has_overlapped, true)) expect_ok(append());
  });
  expect_ok(append());
  EXPECT_EQ(store->write_out(now + milliseconds(4)).value(), Step::kWorked);
  EXPECT_EQ(store->write_out(now + milliseconds(8)).value(), Step::kGathering);
  EXPECT_EQ(store->next_write_out(), now + milliseconds(10));
  expect_ok(append());
  const auto syncs = files.calls(Operation::kSync);
  EXPECT_EQ(store->write_out(now + milliseconds(9)).value(), Step::kWorked);
  EXPECT_EQ(files.calls(Operation::kSync), syncs + 1);
  EXPECT_FALSE(store->wants_write_out());
  files.observe({});
}

TEST_F(PartitionStoreTest, RecoveryScansOnlyWhatFollowsTheCheckpoint) {
  fill(7);
  expect_ok(work(kRollCheckpointDelay));
  fill(3);
  expect_ok(lose_power());
  EXPECT_EQ(report.scanned_bytes, 3000);
  EXPECT_EQ(read()->batches.size(), 10U);
}

TEST_F(PartitionStoreTest, ATrimDeletesSegmentsOnceTheirReadersAreDone) {
  fill(7);
  ReadPlan plan = store->plan_read(id(), {Offset{0}, Offset{14}, SIZE_MAX}).value();
  ASSERT_TRUE(store->trim(id(), Offset{14}).has_value());
  expect_ok(work());
  EXPECT_EQ(store->read(plan).value().batches.size(), 7U);
  plan = {};
  expect_ok(work());
  EXPECT_EQ(names_in(files, "orders-0").size(), 2U);
  EXPECT_EQ(store->view(id()).size_bytes, 0);
  fill(1);
  EXPECT_EQ(bases(), Numbers{14});
}

TEST_F(PartitionStoreTest, NamesMayCollideOrBeLong) {
  PartitionSpec longest = orders(1'000'000, 4);
  longest.name.assign(249, 'n');
  for (const PartitionSpec& spec : {orders(0, 3), longest}) ASSERT_TRUE(store->create(spec).has_value());
  fill(1);
  expect_ok(lose_power());
  EXPECT_EQ(store->partitions().size(), 3U);
  EXPECT_EQ(store->footprint().bytes, 1000);
}

TEST_F(PartitionStoreTest, NamesThatDifferOnlyInCaseGetDirectoriesThatDifferInMore) {
  PartitionSpec capital = orders(0, 3);
  capital.name = "Orders";
  ASSERT_TRUE(store->create(capital).has_value());
  expect_ok(work());
  EXPECT_TRUE(files.list("Orders-0").has_error());
  EXPECT_TRUE(files.list("Orders+" + protocol::to_text(capital.topic) + "-0").has_value());
}

TEST_F(PartitionStoreTest, MissingPrimaryDataRefusesTheStartUntilItIsBack) {
  fill(7);
  expect_ok(store->close());
  for (const char* const path : {"catalog", "orders-0", kFirstLog, "orders-0/00000000000000000012.log"}) {
    expect_ok(files.rename(path, "elsewhere"));
    EXPECT_EQ(open().error(), make_error_code(StorageErrc::no_log)) << path;
    EXPECT_EQ(report.errors.at(0).path, path);
    expect_ok(files.rename("elsewhere", path));
  }
  expect_ok(open());
  EXPECT_EQ(read()->batches.size(), 7U);
  expect_ok(opened(files, kFirstLog, {.mode = OpenMode::kWrite})->truncate(2000));
  EXPECT_EQ(open().error(), make_error_code(StorageErrc::no_log));
}

TEST_F(PartitionStoreTest, ATruncationOrResetLeavesTheDiskToTheWriterAndHidesTheDroppedBatches) {
  fill(7);
  expect_ok(append());
  const std::uint64_t changes = files.changes();
  for (const auto& [asked, end] : {std::pair(15, 14), std::pair(9, 8)}) {  // an unwritten batch, and a written one
    ASSERT_TRUE(store->truncate(id(), Offset{asked}).has_value());
    EXPECT_EQ(store->view(id()).end, Offset{end});
  }
  expect_ok(append(0, 50));
  EXPECT_EQ(files.changes(), changes);
  EXPECT_EQ(read()->batches.size(), 4U);
  EXPECT_EQ(bases(), (Numbers{0, 6}));
  EXPECT_EQ(store->segments(id()).back().end, Offset{8});
  expect_ok(work());
  EXPECT_EQ(protocol::RecordBatch(read(8)->batches.at(0)).max_timestamp(), 50);

  const std::uint64_t changes_before_reset = files.changes();
  ASSERT_TRUE(store->reset(id(), Offset{2}).has_value());
  expect_ok(append());
  EXPECT_EQ(files.changes(), changes_before_reset);
  EXPECT_TRUE(read(2)->batches.empty());
  EXPECT_EQ(bases(), Numbers{});
  expect_ok(work());
  expect_ok(lose_power());
  EXPECT_EQ(read(2)->batches.size(), 1U);
}

TEST_F(PartitionStoreTest, ARebuildGivesUpOnlyAnEmptiedDirectory) {
  fill(2);
  expect_ok(store->close());
  expect_ok(remove_tree(files, "orders-0"));
  options.rebuild = true;
  EXPECT_TRUE(open().has_error());
  expect_ok(files.make_directory("orders-0"));
  expect_ok(open());
  fill(1);
  EXPECT_EQ(bases(), Numbers{4});
}

TEST_F(PartitionStoreTest, AnUnlistedDirectoryWithDataIsNeverDeleted) {
  expect_ok(files.make_directory("backup-1"));
  put_text(files, "backup-1/00000000000000000000.log", 0, "records");
  EXPECT_EQ(open().error(), make_error_code(StorageErrc::foreign));
  EXPECT_EQ(names_in(files, "backup-1").size(), 1U);
}

TEST_F(PartitionStoreTest, CorruptionBelowTheRecoveryPointLosesOnlyThatBatch) {
  fill(7);
  expect_ok(store->close());
  put_text(files, kFirstLog, 500, "rot");
  expect_ok(files.remove_file("orders-0/00000000000000000000.index"));
  expect_ok(open());
  EXPECT_EQ(report.reindexed.size(), 1U);
  EXPECT_EQ(read().error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(read(2)->batches.size(), 6U);
}

TEST_F(PartitionStoreTest, ASegmentThatDoesNotContinueTheLogIsMovedAside) {
  fill(4);
  expect_ok(store->close());
  const std::string batches = text_of(files, kFirstLog);
  for (const std::string number : {"1", "2"}) {
    for (const std::string path : {"orders-0/00000000000000004000.log", "orders-0/00000000000000000002.log"}) {
      put_text(files, path, 0, batches + number);
      expect_ok(open());
      expect_ok(lose_power());
      EXPECT_EQ(text_of(files, std::string(path).append(".").append(number).append(".cut")), batches + number);
      EXPECT_EQ(bases(), (Numbers{0, 6}));
    }
  }
}

TEST_F(PartitionStoreTest, BatchesAfterDamageBeyondTheRecoveryPointAreSavedBeforeTheyAreCutOff) {
  fill(5);
  const std::string second_log = "orders-0/00000000000000000006.log";
  const std::string second = text_of(files, second_log);
  put_text(files, kFirstLog, 1500, "rot");
  const std::string first = text_of(files, kFirstLog);
  files.plan({.operation = Operation::kWrite, .for_ever = true, .error = ENOSPC});
  EXPECT_TRUE(is_disk_full(open()));
  EXPECT_EQ(text_of(files, kFirstLog), first);
  files.clear_faults();
  expect_ok(open());
  EXPECT_EQ(store->view(id()).end, Offset{2});
  EXPECT_EQ(text_of(files, std::string(kFirstLog) + ".1.cut"), first.substr(1000));
  EXPECT_EQ(text_of(files, second_log + ".1.cut"), second);
}

TEST_F(PartitionStoreTest, ACorruptCatalogIsNotMistakenForATornOne) {
  fill(1);
  expect_ok(store->close());
  const std::string bytes = text_of(files, kCatalogPath);
  const std::size_t last_entry = bytes.rfind("BRCT", bytes.rfind("orders-0"));
  for (std::size_t at = last_entry; at < bytes.size() - 32; ++at) {  // the last commit only records the clean shutdown
    put_text(files, kCatalogPath, at, std::string(1, static_cast<char>(~bytes[at])));
    EXPECT_EQ(open().error(), make_error_code(StorageErrc::corrupt)) << at;
    put_text(files, kCatalogPath, 0, bytes);
  }
}

TEST_F(PartitionStoreTest, StartsWithACorruptCommitThatLaterOnesSupersede) {
  fill(1);
  expect_ok(store->close());
  const std::string bytes = text_of(files, kCatalogPath);
  for (std::size_t at = 0; at < bytes.rfind("BRCT", bytes.rfind("orders-0")); ++at) {
    store.reset();
    expect_ok(opened(files, kCatalogPath, {.mode = OpenMode::kWrite})->truncate(0));
    put_text(files, kCatalogPath, 0, bytes);
    put_text(files, kCatalogPath, at, std::string(1, static_cast<char>(~bytes[at])));
    ASSERT_TRUE(open().has_value()) << at;
    EXPECT_EQ(report.discarded.at(0).path, kCatalogPath);
    EXPECT_EQ(read()->batches.size(), 1U);
  }
}

TEST_F(PartitionStoreTest, AFullDiskRefusesProducersAndCanBeEmptied) {
  policy = {};
  files.set_capacity(400'000);
  expect_ok(work(kSpaceCheckInterval));
  while (append().has_value()) expect_ok(work());
  EXPECT_EQ(append().error(), make_error_code(StorageErrc::disk_full));
  for (std::int32_t queue = 1; queue < 50; ++queue) create(queue);
  expect_ok(work());
  expect_ok(lose_power());
  EXPECT_GT(read()->batches.size(), 300U);
  ASSERT_TRUE(store->remove(id()).has_value());
  expect_ok(work());
  expect_ok(append(49));
  expect_ok(work());
  expect_ok(lose_power());
  EXPECT_EQ(store->view(id(49)).end, Offset{2});
}

TEST_F(PartitionStoreTest, DeletionsGetTheBlocksOfTheTextFilesWithoutARestart) {
  constexpr std::int32_t kPartitions = 20;
  for (std::int32_t queue = 1; queue < kPartitions; ++queue) create(queue);
  expect_ok(work());
  for (std::int32_t queue = 0; queue < kPartitions; ++queue) expect_ok(append(queue));
  expect_ok(work());
  expect_ok(remove_tree(files, "reserve"));
  files.set_capacity(files.space()->total_bytes - files.space()->available_bytes);
  for (std::int32_t queue = 0; queue < kPartitions; ++queue) {
    store->keep_state(id(queue), Offset{2}, Bytes(1000));
    ASSERT_TRUE(store->trim(id(queue), Offset{1}).has_value());
  }
  expect_ok(work());
  EXPECT_FALSE(store->progress().waits_for_space);
  expect_ok(lose_power());
  EXPECT_EQ(store->view(id(kPartitions - 1)).start, Offset{1});
}

TEST_F(PartitionStoreTest, StartsAndReadsOverQuotaAndResumesAfterwards) {
  fill(4);
  files.plan({.operation = Operation::kWrite, .for_ever = true, .error = EDQUOT});
  fill(1);
  EXPECT_TRUE(store->progress().waits_for_space);
  expect_ok(open());
  EXPECT_EQ(append().error(), make_error_code(StorageErrc::disk_full));
  EXPECT_EQ(read()->batches.size(), 4U);
  files.clear_faults();
  expect_ok(work(2s));
  fill(1);
  expect_ok(lose_power());
  EXPECT_EQ(read()->batches.size(), 5U);
}

TEST_F(PartitionStoreTest, AcceptedBatchesWaitForSpace) {
  files.plan({.operation = Operation::kWrite,
              .path_prefix = "orders-0/00000000000000000006",
              .for_ever = true,
              .error = ENOSPC});
  fill(5);
  EXPECT_TRUE(store->progress().waits_for_space);
  files.clear_faults();
  expect_ok(work(2s));
  expect_ok(lose_power());
  EXPECT_EQ(read()->batches.size(), 5U);
}

/// Fails the n-th call of a workload. False if the workload has fewer calls.
bool expect_safe_failure(Operation operation, int error, std::uint64_t nth) {
  SCOPED_TRACE(std::string(name_of(operation)) + " " + std::to_string(nth) + ", errno " + std::to_string(error));
  Rig rig;
  rig.create(1);
  for (int i = 0; i < 7; ++i) expect_ok(rig.append());
  EXPECT_TRUE(rig.store->remove(rig.id(1)).has_value());
  const LogPosition last = rig.store->trim(rig.id(), Offset{7}).value();
  const std::uint64_t calls = rig.files.calls(operation);
  rig.files.plan({.operation = operation, .nth = nth, .error = error});
  const bool failed = rig.store->write_out({}).has_error();
  if (rig.files.calls(operation) < calls + nth) return false;
  EXPECT_EQ(failed, error == EIO || operation == Operation::kSync || operation == Operation::kSyncDirectory);
  EXPECT_EQ(rig.store->write_out({}).has_error(), failed);
  EXPECT_EQ(rig.store->progress().synced < last, failed);
  expect_ok(rig.lose_power());
  EXPECT_TRUE(failed || (rig.bases() == Numbers{6, 12} && rig.read(7)->batches.size() == 4 &&
                         rig.store->partitions().size() == 1));
  return true;
}

TEST(PartitionFault, AFullDiskIsRetriedAndEveryOtherErrorIsFinal) {
  for (const Operation operation : {Operation::kWrite, Operation::kSync, Operation::kSyncDirectory, Operation::kRename,
                                    Operation::kMakeDirectory}) {
    for (const int error : {EIO, ENOSPC, EDQUOT}) {
      std::uint64_t nth = 1;
      while (expect_safe_failure(operation, error, nth)) ++nth;
      EXPECT_GT(nth, 1U);
    }
  }
}

}  // namespace
}  // namespace braid::storage::partition_store_test
