// A node on file systems in memory whose metadata directory /a is replaced by its backup /backup.
#include "broker/directories/placement/spare_copies.h"

#include <gtest/gtest.h>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/replication/service/limits.h"
#include "broker/testing/memory_volumes.h"
#include "broker/testing/test_requests.h"
#include "storage/inspect/read_only_files.h"

namespace braid::broker::spare_copies_test {
namespace {

protocol::Bytes content_of(storage::FileSystem& files, const std::string& path) {
  const auto file = files.open(path, {});
  protocol::Bytes bytes(*(*file)->size());
  EXPECT_TRUE((*file)->read(0, bytes).has_value());
  return bytes;
}

void copy_tree(storage::FileSystem& from, storage::FileSystem& to, const std::string& directory) {
  const auto entries = from.list(directory);
  for (const storage::DirectoryEntry& entry : *entries) {
    const std::string path = storage::path_in(directory, entry.name);
    if (entry.kind == storage::FileKind::kDirectory) {
      ASSERT_TRUE(to.make_directory(path).has_value());
      copy_tree(from, to, path);
    } else if (path != "reserve") {
      ASSERT_TRUE((*to.open(path, {.mode = storage::OpenMode::kCreate}))->write(0, content_of(from, path)).has_value());
    }
  }
}

void add_contents(storage::FileSystem& files, const std::string& directory, std::vector<std::string>& contents) {
  const auto entries = files.list(directory);
  if (entries.has_error()) return;
  for (const storage::DirectoryEntry& entry : *entries) {
    const std::string path = storage::path_in(directory, entry.name);
    if (entry.kind == storage::FileKind::kDirectory) {
      add_contents(files, path, contents);
    } else {
      const protocol::Bytes bytes = content_of(files, path);
      contents.emplace_back(protocol::as_text(bytes));
    }
  }
}

/// The partition t-0 has "shared" in both copies, "moved" twice in /b, and "meanwhile" in the restored /backup.
class DivergedCopies : public testing::Test {
 protected:
  void SetUp() override {
    start("/a,/b");
    topic = create_topic(*node, "t");
    write("shared");
    node.reset();
    copy_tree(volumes.shard("/a"), volumes.shard("/backup"), "");
    start("/a,/b");
    node->node().placement.move(partition(), second());
    await([&] { return &partition().store() == &second(); });
    write("moved");
    write("moved");
    node.reset();
    volumes.set_reachable("/b", false);
    start("/backup,/b");
    write("meanwhile");
    served = stored(*node);
    node.reset();
    volumes.set_reachable("/b", true);
  }
  void start(const char* log_dirs) { node.emplace(TestNode::Settings{{"log.dirs", log_dirs}}, volumes); }
  void write(const std::string& value) {
    ASSERT_EQ(produce(*node, batch_of_values({value})).error, protocol::ErrorCode::kNone);
  }
  Partition& partition() { return *node->node().registry.find(topic, 0); }
  HostedStore& second() { return *node->node().stores.directories()[1].store; }
  /// The disk monitors wake the loop, so the deadline is noticed.
  template <class Done>
  void await(Done done) {
    const protocol::Instant deadline = node->node().clock.now() + std::chrono::seconds(60);
    node->run_until([&] { return done() || node->node().clock.now() > deadline; });
    ASSERT_TRUE(done());
  }
  /// Returns a count of the removals of partial files. Each failed attempt to save records begins and ends with one.
  std::shared_ptr<std::atomic<int>> fill_second_disk() {
    storage::MemoryFileSystem& disk = volumes.shard("/b");
    const storage::DiskSpace space = *disk.space();
    const std::uint64_t used_bytes = space.total_bytes - space.available_bytes;
    // The store replaces its preallocated files at startup. Even without them, less is free than side files leave free.
    const std::uint64_t ballast_bytes = (kSideFileHeadroomDivisor + 2) * used_bytes;
    EXPECT_TRUE((*disk.open("ballast", {.mode = storage::OpenMode::kCreate}))->allocate(0, ballast_bytes).has_value());
    disk.set_capacity(ballast_bytes + used_bytes + used_bytes / 40);
    auto removals = std::make_shared<std::atomic<int>>(0);
    disk.observe([removals](const storage::MemoryCall& call) {
      if (call.path.ends_with(".part")) ++*removals;
    });
    return removals;
  }
  std::vector<std::string> saved_files() {
    std::vector<std::string> contents;
    add_contents(volumes.shard("/b"), "discarded", contents);
    return contents;
  }
  void expect_only_the_moved_records_saved() {
    const std::vector<std::string> files = saved_files();
    ASSERT_EQ(files.size(), 1U);
    EXPECT_EQ(files[0].size(), 2 * batch_of_values({"moved"}).size());
    EXPECT_NE(files[0].find("moved"), files[0].rfind("moved"));
    EXPECT_EQ(stored(*node), served);
  }

  MemoryVolumes volumes;
  std::optional<TestNode> node;
  protocol::Uuid topic;
  protocol::Bytes served;
};

TEST_F(DivergedCopies, AFullDiskKeepsTheCopyAndHoldsBackAMoveUntilTheRecordsAreSaved) {
  const std::uint64_t capacity_bytes = volumes.shard("/b").space()->total_bytes;
  const auto removals = fill_second_disk();
  start("/backup,/b");
  node->node().placement.move(partition(), second());
  await([&] { return *removals >= 4; });
  EXPECT_GT(node->node().placement.spare_copies().set_aside_bytes(second()), 0);
  EXPECT_TRUE(node->node().placement.mover().future_replica(partition()));
  EXPECT_EQ(second().log().view(*find_stored(second(), topic, 0)).end.value, 3);
  EXPECT_TRUE(saved_files().empty());

  volumes.shard("/b").set_capacity(capacity_bytes);
  await([&] { return &partition().store() == &second(); });
  expect_only_the_moved_records_saved();
}

TEST_F(DivergedCopies, DeletingTheTopicDeletesACopyThatAFullDiskCouldNotSave) {
  const auto removals = fill_second_disk();
  start("/backup,/b");
  await([&] { return *removals >= 2; });
  ASSERT_EQ(delete_topic(*node, "t"), protocol::ErrorCode::kNone);
  await([&] { return !find_stored(second(), topic, 0); });
  EXPECT_EQ(node->node().placement.spare_copies().set_aside_bytes(second()), 0);
}

TEST_F(DivergedCopies, APowerLossAsTheCopyIsDeletedNeitherLosesNorRepeatsTheFile) {
  start("/backup,/b");
  await([&] { return !find_stored(second(), topic, 0); });
  volumes.shard("/b").cut_power_after(0);
  node.reset();
  volumes.shard("/b").restart({});
  EXPECT_EQ(saved_files().size(), 1U);
  start("/backup,/b");
  await([&] { return !find_stored(second(), topic, 0); });
  expect_only_the_moved_records_saved();
}

/// It has the same tools, but begins with empty directories.
class CopyOfAMove : public DivergedCopies {
 protected:
  void SetUp() override {}
};

TEST_F(CopyOfAMove, IsDeletedAfterACrashIfItsTopicWasDeletedDuringTheMove) {
  node.emplace(TestNode::Settings{{"log.dirs", "/a,/b"}, {"replica.alter.log.dirs.io.max.bytes.per.second", "1"}},
               volumes);
  topic = create_topic(*node, "t");
  write("copied");
  node->node().placement.move(partition(), second());
  await([&] {
    const auto copy = find_stored(second(), topic, 0);
    return copy && second().log().view(*copy).end.value == 1 &&
           second().log().progress().written >= second().appended_end();
  });
  ASSERT_EQ(delete_topic(*node, "t"), protocol::ErrorCode::kNone);
  create_topic(*node, "later");  // saves the record of the directories
  ASSERT_TRUE(find_stored(second(), topic, 0));
  node.reset();
  start("/a,/b");
  await([&] { return !find_stored(second(), topic, 0); });
}

}  // namespace
}  // namespace braid::broker::spare_copies_test
