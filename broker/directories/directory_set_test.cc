// Whole nodes with one or two data directories on file systems in memory.
#include "broker/directories/directory_set.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/transactions/transaction_stores.h"
#include "broker/directories/placement/pending_replicas.h"
#include "broker/testing/memory_volumes.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_metadata.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "storage/commitlog/format/identity.h"

namespace braid::broker::directory_set_test {
namespace {

using Paths = std::vector<std::string>;

class DataDirectories : public testing::Test {
 protected:
  void start(const char* log_dirs, TestNode::Settings settings = {}) {
    node.reset();
    settings.emplace_back("log.dirs", log_dirs);
    node.emplace(settings, volumes);
  }
  Partition* partition(std::int32_t index) { return node->node().registry.find(topic_of(*node, "t")->id, index); }
  /// The directory of each partition of the topic "t".
  Paths places() {
    Paths paths;
    for (std::int32_t index = 0; index < topic_of(*node, "t")->partition_count; ++index) {
      const Partition* const open = partition(index);
      paths.push_back(open == nullptr ? "offline" : node->node().stores.directory_of(open->store())->path);
    }
    return paths;
  }
  /// The disk monitors wake the loop, so the deadline is noticed.
  void expect_places(const Paths& expected) {
    const protocol::Instant deadline = node->node().clock.now() + std::chrono::seconds(30);
    node->run_until([&] { return places() == expected || node->node().clock.now() > deadline; });
    EXPECT_EQ(places(), expected);
  }
  std::uint32_t format_version(const std::string& directory) {
    std::uint32_t version = 0;
    const auto slots = storage::read_identity(volumes.shard(directory), storage::kCommitLogLayoutId);
    for (const auto& slot : *slots)
      if (slot) version = std::max(version, slot->identity.version);
    return version;
  }
  bool has_record(const std::string& directory) {
    return volumes.shard(directory).open(storage::kDirectoryRecordPath, {}).has_value();
  }

  MemoryVolumes volumes;
  std::optional<TestNode> node;
};

TEST_F(DataDirectories, ASingleDirectoryKeepsItsFormatAndHasNoRecord) {
  start("/a");
  create_topic(*node, "t", 2);
  start("/a");
  EXPECT_EQ(places(), (Paths{"/a", "/a"}));
  EXPECT_EQ(format_version("/a"), 3U);
  EXPECT_FALSE(has_record("/a"));
}

class LargeTopics : public DataDirectories, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(WithAndWithoutASecondDirectory, LargeTopics, testing::Bool());

TEST_P(LargeTopics, AreDeletedAndCreatedAgainInShortRounds) {
  const char* const log_dirs = GetParam() ? "/a,/b" : "/a";
  const std::size_t round_size = PendingReplicas::round_size(GetParam());
  const std::size_t partitions = 2 * round_size + 2;
  start(log_dirs);
  const protocol::Uuid old_id = create_topic(*node, "t", static_cast<std::int32_t>(partitions));
  const std::string_view name = "t";
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {&name, 1};
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = name;
  topic.num_partitions = static_cast<std::int32_t>(partitions);
  topic.replication_factor = 1;
  protocol::CreateTopicsRequest creation;
  creation.topics = {&topic, 1};

  PartitionRegistry& registry = node->node().registry;
  std::vector<std::size_t> counts{registry.partition_count()};
  node->send(frame_of(deletion, 1));
  node->send(frame_of(creation, 2));
  node->run_until([&] {
    counts.push_back(registry.partition_count());
    return node->waiting_answers() == 2;
  });

  for (std::size_t i = 1; i < counts.size(); ++i)
    EXPECT_LE(std::max(counts[i - 1], counts[i]) - std::min(counts[i - 1], counts[i]), round_size);
  EXPECT_LT(std::ranges::min(counts), counts.front() - partitions / 4) << "removals come first";
  EXPECT_EQ(counts.back(), counts.front());
  EXPECT_NE(topic_of(*node, "t")->id, old_id);
  EXPECT_EQ(std::ranges::count(places(), GetParam() ? "/b" : "/a"), GetParam() ? partitions / 2 : partitions);
  start(log_dirs);
  EXPECT_EQ(std::ranges::count(places(), GetParam() ? "/b" : "/a"), GetParam() ? partitions / 2 : partitions);
}

TEST_F(DataDirectories, PartitionsAreSpreadAndFoundAgainInAnyOrderOfDirectories) {
  start("/a,/b");
  create_topic(*node, "t", 4);
  EXPECT_EQ(places(), (Paths{"/a", "/b", "/a", "/b"}));
  start("/b,/a");
  EXPECT_EQ(places(), (Paths{"/a", "/b", "/a", "/b"}));
  EXPECT_EQ(format_version("/a"), 4U);
  EXPECT_EQ(format_version("/b"), 4U);
}

TEST_F(DataDirectories, PartitionsStayWhereTheyAreWhenADirectoryIsAdded) {
  start("/a");
  create_topic(*node, "t", 2);
  start("/b,/a");
  EXPECT_EQ(places(), (Paths{"/a", "/a"}));
  EXPECT_TRUE(has_record("/a"));
}

TEST_F(DataDirectories, ACordonedDirectoryGetsNoPartitions) {
  start("/a,/b", {{"cordoned.log.dirs", "/a/"}});
  create_topic(*node, "t", 2);
  EXPECT_EQ(places(), (Paths{"/b", "/b"}));
}

TEST_F(DataDirectories, APartitionOfAnUnreachableDirectoryIsOfflineUntilThatReturns) {
  start("/a,/b");
  create_topic(*node, "t", 2);
  ASSERT_EQ(produce(*node, batch_of_values({"v"}), {.partition = 1}).error, protocol::ErrorCode::kNone);
  node.reset();
  volumes.set_reachable("/b", false);
  start("/a,/b");
  EXPECT_EQ(places(), (Paths{"/a", "offline"}));
  volumes.set_reachable("/b", true);
  expect_places({"/a", "/b"});
  ASSERT_NE(partition(1), nullptr);
  EXPECT_EQ(partition(1)->view().end.value, 1);
  volumes.set_reachable("/b", false);
  expect_places({"/a", "offline"});
}

class OfflineDirectory : public DataDirectories, public testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Layouts, OfflineDirectory, testing::Values("commitlog", "partition"),
                         [](const auto& layout) { return std::string(layout.param); });

TEST_P(OfflineDirectory, DoesNotKeepTheSpaceOfDeletedFiles) {
  constexpr std::size_t kRecordBytes = 500'000;
  start("/a,/b", {{"storage.layout", GetParam()}});
  create_topic(*node, "t", 2);
  const std::string value(kRecordBytes, 'v');
  ASSERT_EQ(produce(*node, batch_of_values({value}), {.partition = 1}).error, protocol::ErrorCode::kNone);
  volumes.set_reachable("/b", false);
  expect_places({"/a", "offline"});

  storage::MemoryFileSystem& disk = volumes.shard("/b");
  // The store's threads may create files until they have ended.
  const auto is_freed = [&] {
    const std::vector<storage::DirectoryEntry> entries = disk.list("").value();
    const auto remove = [&](const auto& entry) { return storage::remove_tree(disk, entry.name).has_value(); };
    return std::ranges::all_of(entries, remove) &&
           disk.space()->total_bytes - disk.space()->available_bytes < kRecordBytes;
  };
  const protocol::Instant deadline = node->node().clock.now() + std::chrono::seconds(10);
  bool was_freed = false;
  node->run_until([&] {
    was_freed = was_freed || is_freed();
    return was_freed || node->node().clock.now() > deadline;
  });
  EXPECT_TRUE(was_freed);
}

TEST_F(DataDirectories, AMovedPartitionKeepsItsRecordsAcrossARestart) {
  start("/a,/b");
  create_topic(*node, "t");
  ASSERT_EQ(produce(*node, batch_of_values({"v"})).error, protocol::ErrorCode::kNone);
  const protocol::Bytes records = stored(*node);
  node->node().placement.move(*partition(0), *node->node().stores.directories()[1].store);
  expect_places({"/b"});
  start("/a,/b");
  EXPECT_EQ(places(), Paths{"/b"});
  EXPECT_EQ(stored(*node), records);
}

TEST_F(DataDirectories, OnlyATransactionWithAPartitionInAnotherDirectorySpansStores) {
  const auto spans = [&](std::int32_t index) {
    TransactionMetadata transaction;
    transaction.partitions = {{"t", index}};
    return TransactionStores(node->node().registry, node->node().metadata).spans_stores(*partition(0), transaction);
  };
  start("/a,/b");
  create_topic(*node, "t", 3);
  EXPECT_TRUE(spans(1));
  EXPECT_FALSE(spans(2));
  start("/c");
  create_topic(*node, "t", 2);
  EXPECT_FALSE(spans(1));
  EXPECT_FALSE(spans(7)) << "a partition on another broker is in no other store of this one";
}

TEST(SingleDirectory, CreatesPartitionsWithoutWaitingForTheFsyncOfTheMetadata) {
  NarrowStore store;
  TestMetadata broker(store, nullptr, {});
  ASSERT_EQ(broker.start(), "");
  store.sync_stuck_at = store.progress().synced.value;
  const auto outcome = broker.submit(broker.metadata.commit(broker.create_topic(1)));
  while (broker.metadata.image()->find("t1") == nullptr) broker.loop.context().run_one();
  EXPECT_NE(broker.registry.find(TestMetadata::topic_id(1), 0), nullptr);
  EXPECT_FALSE(outcome->has_value());
  store.sync_stuck_at = -1;
  EXPECT_FALSE(broker.finish(outcome));
}

/// A store that refuses to create partitions while a test tells it to.
class RefusingStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::Created> create(const storage::PartitionSpec& spec) override {
    if (refusal) return make_error_code(*refusal);
    return MemoryStore::create(spec);
  }
  std::optional<storage::StorageErrc> refusal;
};

TEST(SingleDirectory, CreatesAndAnnouncesAPartitionLaterIfTheDiskIsFull) {
  RefusingStore store;
  TestMetadata broker(store, nullptr, {});
  ASSERT_EQ(broker.start(), "");
  std::vector<bool> was_open;
  broker.metadata.listen([&](const MetadataChange& /*change*/) {
    was_open.push_back(broker.registry.find(TestMetadata::topic_id(1), 0) != nullptr);
  });
  store.refusal = storage::StorageErrc::disk_full;
  EXPECT_EQ(broker.commit(broker.create_topic(1)), make_error_code(storage::StorageErrc::disk_full));
  store.refusal.reset();
  const protocol::Instant deadline = broker.clock.now() + std::chrono::seconds(10);
  while (was_open.size() < 2 && broker.clock.now() < deadline) broker.loop.context().run_one();
  EXPECT_EQ(was_open, (std::vector{false, true}));
}

}  // namespace
}  // namespace braid::broker::directory_set_test
