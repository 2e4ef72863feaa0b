#include "storage/env/sync_tracker.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/env/split_mix.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::sync_tracker_test {
namespace {

using Paths = std::vector<std::string>;
using Contents = std::map<std::string, std::string>;

void collect(FileSystem& files, const std::string& prefix, Contents& contents) {
  const auto entries = files.list(prefix.empty() ? prefix : prefix.substr(0, prefix.size() - 1));
  for (const DirectoryEntry& entry : entries.value()) {
    const std::string path = prefix + entry.name;
    contents[path] = entry.kind == FileKind::kFile ? text_of(files, path) : "a directory";
    if (entry.kind == FileKind::kDirectory) collect(files, path + "/", contents);
  }
}

Contents contents_of(FileSystem& files) {
  Contents contents;
  collect(files, "", contents);
  return contents;
}

class SyncTrackerTest : public testing::Test {
 protected:
  SyncTrackerTest() {
    for (const char* const directory : {"a", "a/b", "c"}) expect_ok(disk_.make_directory(directory));
    disk_.observe([this](const MemoryCall& call) {
      if (call.operation == Operation::kSync || call.operation == Operation::kSyncDirectory)
        synced_.emplace_back(call.path);
    });
  }

  Paths sync_changes() {
    expect_ok(tracker_.sync_changes());
    return std::exchange(synced_, {});
  }
  Contents after_power_loss() const { return contents_of(*disk_.after_cut({CutVariant::kDropUnsynced})); }

  MemoryFileSystem disk_;
  SyncTracker tracker_{disk_};
  Paths synced_;
};

TEST_F(SyncTrackerTest, SyncsOnlyItsOwnChangesAndEachDirectoryOnce) {
  put_text(disk_, "c/foreign", 0, "x");
  put_text(tracker_, "a/b/f", 0, "1");
  EXPECT_EQ(sync_changes(), (Paths{"a/b/f", "", "a", "a/b"}));
  EXPECT_EQ(sync_changes(), Paths{});
  put_text(tracker_, "a/b/f", 1, "2");
  EXPECT_EQ(sync_changes(), Paths{"a/b/f"});
  put_text(tracker_, "a/b/g", 0, "3");
  EXPECT_EQ(sync_changes(), (Paths{"a/b/g", "a/b"}));
}

TEST_F(SyncTrackerTest, SyncsThePathOfAFileThatAKilledProcessCreated) {
  put_text(disk_, "a/b/f", 0, "1");
  put_text(tracker_, "c/later", 0, "x");
  expect_ok(tracker_.sync({"a/b/f"}));
  EXPECT_EQ(std::exchange(synced_, {}), (Paths{"a/b/f", "", "a", "a/b"}));
  EXPECT_EQ(after_power_loss()["a/b/f"], "1");
  EXPECT_EQ(sync_changes(), (Paths{"c/later", "c"}));
}

TEST_F(SyncTrackerTest, APowerLossAfterASyncKeepsAnySequenceOfChanges) {
  expect_ok(disk_.sync_all());
  for (std::uint64_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    SplitMix random(seed);
    const auto any_directory = [&] { return Paths{"a", "a/b", "a/d", "c"}[random.below(4)]; };
    const auto any_file = [&] { return any_directory() + "/" + std::to_string(random.below(2)); };
    // Some of these calls fail because a path is missing or exists already.
    for (std::uint64_t left = 1 + random.below(4); left > 0; --left) {
      const std::uint64_t kind = random.below(8);
      const std::string path = any_file();
      if (kind == 0) static_cast<void>(tracker_.rename(path, any_file()));
      if (kind == 1) static_cast<void>(tracker_.remove_file(path));
      if (kind == 2) expect_ok(remove_tree(tracker_, any_directory()));
      if (kind == 3 || kind == 4) static_cast<void>(tracker_.make_directory(any_directory()));
      if (kind <= 4) continue;
      if (const auto file = tracker_.open(path, {.mode = OpenMode::kCreate}); file.has_value())
        expect_ok((*file)->write(0, protocol::as_bytes(std::to_string(seed))));
    }
    sync_changes();
    EXPECT_EQ(after_power_loss(), contents_of(disk_));
  }
}

TEST_F(SyncTrackerTest, AFailedSyncLeavesNoDirectoryMarkedAsDurable) {
  put_text(tracker_, "a/b/f", 0, "1");
  disk_.plan({.operation = Operation::kSyncDirectory});
  EXPECT_EQ(tracker_.sync_changes().error(), file_error(EIO));
  expect_ok(tracker_.sync({"a/b/f"}));
  EXPECT_EQ(after_power_loss()["a/b/f"], "1");
}

TEST_F(SyncTrackerTest, AFullDiskInAnFsyncIsNotAnErrorToRetry) {
  put_text(tracker_, "c/f", 0, "1");
  for (const int error : {ENOSPC, EDQUOT}) {
    disk_.plan({.operation = Operation::kSync, .error = error});
    const Result<void> synced = tracker_.sync_changes();
    EXPECT_FALSE(is_disk_full(synced));
    EXPECT_EQ(synced.error().value(), error);
    EXPECT_EQ(synced.error().message(), file_error(error).message() + " during write-back");
  }
}

TEST_F(SyncTrackerTest, SyncTreeMakesEveryFileAndNameDurable) {
  for (const char* const path : {"f", "a/f", "a/b/f"}) put_text(disk_, path, 0, path);
  expect_ok(sync_tree(disk_, ""));
  EXPECT_EQ(after_power_loss(), contents_of(disk_));
}

}  // namespace
}  // namespace braid::storage::sync_tracker_test
