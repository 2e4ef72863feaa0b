// A disk that refuses even overwrites, and a log that has disappeared.
#include <gtest/gtest.h>

#include <cerrno>

#include "storage/errors.h"
#include "storage/testing/test_store.h"

namespace braid::storage::store_disk_test {
namespace {

void refuse_writes(MemoryFileSystem& files, int error) {
  for (const Operation operation : {Operation::kWrite, Operation::kAllocate})
    files.plan({.operation = operation, .for_ever = true, .error = error});
}

void expect_to_resume(TestStore& store) {
  EXPECT_EQ(store.store().reserve(100, Purpose::kProduce).error(), make_error_code(StorageErrc::disk_full));
  store.files().clear_faults();
  store.settle(5000);
  store.append(store.named("a"));
  store.settle(5000);
  ASSERT_TRUE(store.reopen_after({CutVariant::kDropUnsynced, 0}));
  EXPECT_EQ(store.difference_to_model(), "");
}

TEST(StoreOnFullDisk, WaitsWithARefusedOverwriteAndResumes) {
  for (const int error : {ENOSPC, EDQUOT}) {
    TestStore store;
    const PartitionId id = store.create("a");
    store.settle();
    refuse_writes(store.files(), error);
    const Appended pending = store.append(id, 10'000);
    store.settle();
    EXPECT_TRUE(store.store().progress().waits_for_space);
    EXPECT_LT(store.store().progress().written, pending.end_position);
    expect_to_resume(store);
  }
}

TEST(StoreOnFullDisk, OpensAndReadsWhereverInABlockTheLogEnds) {
  for (std::size_t bytes = 4096; bytes < 8192; bytes += 72) {
    SCOPED_TRACE(bytes);
    TestStore store;
    store.append(store.create("a"), bytes);
    store.settle();
    refuse_writes(store.files(), EDQUOT);
    ASSERT_TRUE(store.open()) << store.error().message();
    ASSERT_TRUE(store.close_and_open()) << store.error().message();
    EXPECT_EQ(store.difference_to_model(), "");
    expect_to_resume(store);
  }
}

TEST(StoreOnFullDisk, UpgradesTheFormatBeforeItsFirstWrite) {
  TestStore store;
  store.create("a");
  store.settle();
  const auto stored = [&] { return (*load_identity(store.files()))->identity; };
  Identity old = stored();
  old.version = 1;
  ASSERT_TRUE(store_identity(store.files(), old, (*load_identity(store.files()))->sequence + 1).has_value());
  store.files().plan({.operation = Operation::kWrite, .path_prefix = "identity", .for_ever = true, .error = ENOSPC});
  ASSERT_TRUE(store.open());
  store.settle();
  EXPECT_EQ(store.store().progress().written, store.report().end);
  store.files().clear_faults();
  store.write();
  EXPECT_EQ(stored().version, 3U);
}

TEST(StoreWithoutLog, RefusesToOpenUntilTheLogIsBack) {
  TestStore store;
  store.append(store.create("a"));
  store.write();
  ASSERT_TRUE(store.files().rename("commitlog", "moved").has_value());
  EXPECT_FALSE(store.open());
  EXPECT_EQ(store.error(), make_error_code(StorageErrc::no_log));
  ASSERT_TRUE(store.files().make_directory("commitlog").has_value());
  EXPECT_FALSE(store.open()) << "an empty mount point";
  ASSERT_TRUE(store.files().rename("moved", "commitlog").has_value());
  ASSERT_TRUE(store.open());
  EXPECT_EQ(store.difference_to_model(), "");

  ASSERT_TRUE(store.store().close().has_value());
  for (const char* path : {"commitlog", "identity"}) ASSERT_TRUE(remove_tree(store.files(), path).has_value());
  EXPECT_FALSE(store.open()) << "the checkpoint alone proves that there was a log";
}

}  // namespace
}  // namespace braid::storage::store_disk_test
