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
#include "protocol/messages/21_delete_records.h"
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
  void start(const char* log_dirs, TestNode::Settings settings = {}) {
    settings.insert(settings.end(), {{"log.dirs", log_dirs}, {"storage.layout", layout}});
    node.emplace(settings, volumes);
  }
  void delete_records_below(std::int64_t offset) {
    const protocol::DeleteRecordsRequest::DeleteRecordsPartition below{.partition_index = 0, .offset = offset};
    const protocol::DeleteRecordsRequest::DeleteRecordsTopic topics{.name = "t", .partitions = {&below, 1}};
    node->ask<protocol::DeleteRecordsResponse>(
        protocol::DeleteRecordsRequest{.topics = {&topics, 1}, .timeout_ms = 60'000}, 2);
    ASSERT_EQ(partition().view().start.value, offset);
  }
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

  std::string layout = "commitlog";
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

TEST_F(DivergedCopies, ACopyThatWasServedIsSetAsideAlthoughTheServedLogStartsAfterIt) {
  volumes.set_reachable("/b", false);
  start("/backup,/b");
  write("later");
  delete_records_below(3);
  node.reset();
  volumes.set_reachable("/b", true);
  start("/backup,/b");
  await([&] { return !find_stored(second(), topic, 0); });
  const std::vector<std::string> files = saved_files();
  ASSERT_EQ(files.size(), 1U);
  EXPECT_NE(files[0].find("moved"), files[0].rfind("moved"));
}

/// A move of t-0 from /a to /b has copied its only record, and is throttled. /backup has the topic without the record.
class CopyOfAMove : public DivergedCopies, public testing::WithParamInterface<const char*> {
 protected:
  void SetUp() override {
    layout = GetParam();
    start("/a,/b");
    topic = create_topic(*node, "t");
    node.reset();
    copy_tree(volumes.shard("/a"), volumes.shard("/backup"), "");
    start("/a,/b", {{"replica.alter.log.dirs.io.max.bytes.per.second", "1"}});
    write("copied");
    node->node().placement.move(partition(), second());
    await([&] {
      const auto copy = find_stored(second(), topic, 0);
      return copy && second().log().view(*copy).end.value == 1 &&
             second().log().progress().written >= second().appended_end();
    });
  }
  /// Writes two records to the original and deletes the first two of its log, while /b is offline.
  void trim_past_the_copy(const char* log_dirs) {
    node.reset();
    volumes.set_reachable("/b", false);
    start(log_dirs);
    write("later");
    write("later");
    delete_records_below(2);
    node.reset();
    volumes.set_reachable("/b", true);
  }
};

TEST_P(CopyOfAMove, IsDeletedAfterACrashIfItsTopicWasDeletedDuringTheMove) {
  ASSERT_EQ(delete_topic(*node, "t"), protocol::ErrorCode::kNone);
  create_topic(*node, "later");  // saves the record of the directories
  ASSERT_TRUE(find_stored(second(), topic, 0));
  node.reset();
  start("/a,/b");
  await([&] { return !find_stored(second(), topic, 0); });
}

TEST_P(CopyOfAMove, DoesNotBringBackRecordsThatWereDeletedWhileItWasOffline) {
  trim_past_the_copy("/a,/b");
  start("/a,/b");
  node->node().placement.move(partition(), second());
  await([&] { return &partition().store() == &second(); });
  EXPECT_EQ(saved_files(), std::vector<std::string>{});
  EXPECT_EQ(partition().view().start.value, 2);
  EXPECT_EQ(partition().view().end.value, 3);
  EXPECT_FALSE(CopyExtent::of(partition().view()).is_unfinished);
}

TEST_P(CopyOfAMove, IsSetAsideLikeAnyOtherOnceItWasServed) {
  node.reset();
  copy_tree(volumes.shard("/backup"), volumes.shard("/second-backup"), "");
  start("/backup,/b");
  await([&] { return node->node().registry.find(topic, 0) != nullptr && &partition().store() == &second(); });
  EXPECT_FALSE(CopyExtent::of(partition().view()).is_unfinished);
  write("only here");

  trim_past_the_copy("/second-backup,/b");
  start("/second-backup,/b");
  await([&] { return !find_stored(second(), topic, 0); });
  const std::vector<std::string> files = saved_files();
  ASSERT_EQ(files.size(), 1U);
  EXPECT_NE(files[0].find("only here"), std::string::npos);
}

INSTANTIATE_TEST_SUITE_P(Layouts, CopyOfAMove, testing::Values("commitlog", "partition"),
                         [](const auto& test) { return std::string(test.param); });

}  // namespace
}  // namespace braid::broker::spare_copies_test
