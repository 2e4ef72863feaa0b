// When a fetch responds at once and when it waits, for reads on the lane and on a worker.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/post.hpp>
#include <string>
#include <vector>

#include "broker/testing/test_fetches.h"

namespace braid::broker::fetch_min_bytes_test {
namespace {

constexpr std::int32_t kLongMs = 600'000;  // a fetch that waits this long fails the test by timeout

class SlowStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::ReadPlan> plan_read(storage::PartitionId id, const storage::ReadRequest& request) override {
    TRY(storage::ReadPlan plan, MemoryStore::plan_read(id, request));
    plan.from_memory = !on_disk;
    return plan;
  }
  storage::ReadResults read_many(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget) override {
    ++calls;
    blocked.wait(true);
    return MemoryStore::read_many(plans, budget);
  }
  bool on_disk = true;
  std::atomic<bool> blocked = false;
  std::atomic<int> calls = 0;
};

std::size_t record_count(const Answered& response) {
  std::size_t count = 0;
  for (const auto& [index, partition] : response.partitions) count += partition.values.size();
  return count;
}

struct Case {
  const char* name;
  std::int32_t partitions;
  int batches;  // of 1,070 bytes, in each partition
  std::int32_t partition_bytes_max;
  std::int32_t bytes_max;
  std::int32_t bytes_min;
  std::size_t records;
};

TEST(FetchMinBytes, RespondsAtOnceWhenEnoughIsAvailable) {
  const std::vector<Case> cases = {
      {"min_bytes equals the partition limit", 1, 10, 5000, 1 << 20, 5000, 4},
      {"min_bytes equals the sum of the partition limits", 3, 10, 5000, 1 << 20, 15'000, 12},
      {"min_bytes equals max_bytes", 3, 10, 1 << 20, 15'000, 15'000, 14},
      {"min_bytes exceeds max_bytes", 1, 10, 1 << 20, 5000, 1 << 20, 4},
      {"batches exceed the partition limit", 3, 1, 1000, 1 << 20, 3000, 1},
      {"many small partitions", 100, 1, 1 << 20, 1 << 20, 100'000, 100},
  };
  for (const Case& each : cases) {
    SlowStore disk;
    TestNode node({}, &disk);
    create_topic(node, "t", each.partitions);
    Asking request{.wait_ms = kLongMs, .bytes_min = each.bytes_min, .bytes_max = each.bytes_max};
    for (std::int32_t partition = 0; partition < each.partitions; ++partition) {
      for (int i = 0; i < each.batches; ++i) store(node, {std::string(1000, 'x')}, partition);
      request.partitions.push_back({.partition = partition, .bytes_max = each.partition_bytes_max});
    }
    for (const bool on_disk : {false, true}) {
      disk.on_disk = on_disk;
      disk.calls = 0;
      EXPECT_EQ(record_count(fetch(node, request)), each.records) << each.name;
      EXPECT_EQ(disk.calls, 1) << each.name;
    }
  }
}

TEST(FetchMinBytes, ReadsMorePartitionsWhenTheEstimateWasTooHigh) {
  SlowStore disk;
  TestNode node({}, &disk);
  create_topic(node, "t", 2);
  store(node, {std::string(400'000, 'x')});
  store(node, {"small"});
  store(node, {"other"}, 1);
  EXPECT_EQ(record_count(fetch(node, {.partitions = {{.offset = 1}, {.partition = 1}}, .bytes_max = 1000})), 2U);
  EXPECT_EQ(disk.calls, 2);
}

TEST(FetchMinBytes, CountsRecordsThatArriveDuringADiskRead) {
  SlowStore disk;
  TestNode node({}, &disk);
  const protocol::Uuid topic = create_topic(node, "t");
  store(node, {"old"});
  disk.blocked = true;
  send_fetch(node, {.partitions = {{}}, .wait_ms = kLongMs, .bytes_min = 1000});
  node.send(produce_frame(batch_of_values({std::string(1000, 'x')})));
  node.run_until([&] { return node.node().registry.find(topic, 0)->high_watermark().value == 2; });
  disk.blocked = false;
  disk.blocked.notify_all();
  EXPECT_EQ(record_count(decoded(node.answer(), 12)), 2U);
}

TEST(FetchMinBytes, RespondsWithWhatFitsIntoItsShareOfMemory) {
  TestNode node(TestNode::Settings{{"fetch.memory.bytes", "1048576"}});
  create_topic(node, "t");
  for (int i = 0; i < 10; ++i) store(node, {std::string(100'000, 'x')});
  EXPECT_EQ(record_count(fetch(node, {.partitions = {{}}, .wait_ms = kLongMs, .bytes_min = 1'000'000})), 5U);
}

TEST(FetchMinBytes, QueuesForMemoryRatherThanReturningNothing) {
  TestNode node;
  create_topic(node, "t");
  store(node, {"a"});
  ByteBudget& memory = node.node().fetch_bytes;
  memory.force(memory.limit_bytes());
  send_fetch(node, {.partitions = {{}}, .wait_ms = 0, .bytes_min = 0});
  boost::asio::post(node.node().lane.loop(), [&] { memory.give_back(memory.limit_bytes()); });
  EXPECT_EQ(record_count(decoded(node.answer(), 12)), 1U);
}

}  // namespace
}  // namespace braid::broker::fetch_min_bytes_test
