// Producers over a restart: retries are known again, after a clean stop by what the store kept, after a kill by the
// headers of the batches, and with whatever of the kept bytes is lost or damaged.
#include "broker/partition/producer_keeper.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include "broker/testing/test_requests.h"
#include "protocol/base/bytes.h"
#include "storage/errors.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::producer_keeper_test {
namespace {

using protocol::ErrorCode;

protocol::Bytes batch_of(std::int64_t producer, std::int32_t sequence, std::int32_t count = 2) {
  return batch_of_values(std::vector<std::string>(static_cast<std::size_t>(count), "v"),
                         {.producer_id = producer, .producer_epoch = 0, .base_sequence = sequence});
}

/// Seven batches of one producer among those of others.
void produce_seven(TestNode& node) {
  for (int i = 0; i < 7; ++i) {
    ASSERT_EQ(produce(node, batch_of(1, 2 * i)).base_offset, 4 * i);
    ASSERT_EQ(produce(node, batch_of(100 + i, 7)).base_offset, 4 * i + 2);
  }
}

void expect_seven_to_be_known(TestNode& node) {
  for (int i = 2; i < 7; ++i) {
    const Produced again = produce(node, batch_of(1, 2 * i));
    EXPECT_EQ(again.error, ErrorCode::kNone) << i;
    EXPECT_EQ(again.base_offset, 4 * i);
    EXPECT_EQ(produce(node, batch_of(100 + i, 7)).base_offset, 4 * i + 2);
  }
  EXPECT_EQ(produce(node, batch_of(1, 2)).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(produce(node, batch_of(1, 15)).error, ErrorCode::kOutOfOrderSequenceNumber);
}

storage::PartitionId topic_partition(storage::LogStore& store) {
  for (const storage::PartitionId id : store.partitions())
    if (store.view(id).name == "t") return id;
  protocol::check(false, "the topic is there");
  return {};
}

/// A store in which some of t can't be read: for a number of tries, or for good.
class DamagedStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::ReadPlan> plan_read(storage::PartitionId id, const storage::ReadRequest& asked) override {
    storage::ReadRequest request = asked;
    if (view(id).name == "t") {
      if (rebuilding_tries > 0) {
        --rebuilding_tries;
        return make_error_code(storage::StorageErrc::not_yet);
      }
      if (request.from >= damage_begin && request.from < damage_end)
        return make_error_code(storage::StorageErrc::corrupt);
      if (request.from < damage_begin) request.end = std::min(request.end, damage_begin);
    }
    return MemoryStore::plan_read(id, request);
  }
  int rebuilding_tries = 0;
  storage::Offset damage_begin{std::numeric_limits<std::int64_t>::max()};
  storage::Offset damage_end{};
};

class ProducerKeeperTest : public testing::Test {
 protected:
  void produce_and_stop() {
    TestNode node({}, &store_);
    create_topic(node, "t");
    produce_seven(node);
  }
  /// As if it had been killed before anything was kept.
  void forget_kept_state() {
    const auto id = topic_partition(store_);
    store_.keep_state(id, store_.view(id).start, {});
  }
  void expect_known_by_a_new_node() {
    TestNode node({}, &store_);
    expect_seven_to_be_known(node);
    EXPECT_EQ(produce(node, batch_of(1, 14)).base_offset, 28) << "no retry was stored, and what comes next is";
  }

  DamagedStore store_;
};

TEST_F(ProducerKeeperTest, RetriesAreKnownAfterACleanStop) {
  produce_and_stop();
  const auto view = store_.view(topic_partition(store_));
  EXPECT_EQ(view.kept_as_of, view.end) << "a start has nothing to read";
  EXPECT_FALSE(view.kept_state.empty());
  expect_known_by_a_new_node();
}

TEST_F(ProducerKeeperTest, RetriesAreKnownAfterAKill) {
  produce_and_stop();
  forget_kept_state();
  expect_known_by_a_new_node();
}

TEST_F(ProducerKeeperTest, RetriesAreKnownAfterAKillThatAlsoCostTheQueue) {
  produce_and_stop();
  forget_kept_state();
  store_.rebuilding_tries = 3;
  expect_known_by_a_new_node();
  EXPECT_EQ(store_.rebuilding_tries, 0);
}

TEST_F(ProducerKeeperTest, DamageCostsNoBatchBehindIt) {
  constexpr int kOthers = 10;
  for (const int damaged_records : {1, 2, 100}) {
    {
      TestNode node({}, &store_);
      create_topic(node, "t");
      ASSERT_EQ(produce(node, batch_of(1, 0, damaged_records)).base_offset, 0);
      for (int i = 0; i < kOthers; ++i) ASSERT_EQ(produce(node, batch_of(100 + i, 7)).error, ErrorCode::kNone);
    }
    forget_kept_state();
    store_.damage_begin = storage::Offset{0};
    store_.damage_end = storage::Offset{damaged_records};
    TestNode node({}, &store_);
    for (int i = 0; i < kOthers; ++i)
      EXPECT_EQ(produce(node, batch_of(100 + i, 7)).base_offset, damaged_records + 2 * i) << damaged_records;
    EXPECT_EQ(produce(node, batch_of(1, 0)).base_offset, damaged_records + 2 * kOthers) << "which nobody can know";
    ASSERT_EQ(delete_topic(node, "t"), ErrorCode::kNone);
  }
}

TEST_F(ProducerKeeperTest, RetriesAreKnownWhenSomeWasKeptAndMoreCameBehindIt) {
  {
    TestNode node({}, &store_);
    create_topic(node, "t");
    ASSERT_EQ(produce(node, batch_of(1, 0)).base_offset, 0);
    ASSERT_EQ(produce(node, batch_of(1, 2)).base_offset, 2);
  }
  const auto id = topic_partition(store_);
  const auto as_of = store_.view(id).kept_as_of;
  const protocol::Bytes kept(store_.view(id).kept_state.begin(), store_.view(id).kept_state.end());
  {
    TestNode node({}, &store_);
    ASSERT_EQ(produce(node, batch_of(1, 4)).base_offset, 4);
  }
  store_.keep_state(id, as_of, kept);
  TestNode node({}, &store_);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(produce(node, batch_of(1, 2 * i)).base_offset, 2 * i);
  EXPECT_EQ(produce(node, batch_of(1, 6)).base_offset, 6);
}

TEST_F(ProducerKeeperTest, ReadsAllHeadersWhenTheKeptBytesAreDamaged) {
  produce_and_stop();
  const auto id = topic_partition(store_);
  protocol::Bytes kept(store_.view(id).kept_state.begin(), store_.view(id).kept_state.end());
  kept.pop_back();
  store_.keep_state(id, store_.view(id).end, kept);
  expect_known_by_a_new_node();
}

TEST_F(ProducerKeeperTest, KeepsWithoutAStopWhenMuchWasAppended) {
  TestNode node({}, &store_);
  create_topic(node, "t");
  const std::string large(512 * 1024, 'x');
  int sent = 0;
  const auto kept_as_of = [&] { return store_.view(topic_partition(store_)).kept_as_of.value; };
  while (kept_as_of() == 0 && sent < 100) {
    const auto batch = batch_of_values({large}, {.producer_id = 5, .producer_epoch = 0, .base_sequence = sent});
    ASSERT_EQ(produce(node, batch).base_offset, sent);
    ++sent;
  }
  EXPECT_GE(sent, 30);
  EXPECT_LT(sent, 35) << "16 MiB";
}

TEST_F(ProducerKeeperTest, SavesLessOftenWhenTheStatesOfAllPartitionsTogetherAreLarge) {
  constexpr std::int32_t kPartitions = 8;
  TestNode node({}, &store_);
  const protocol::Uuid topic = create_topic(node, "t", kPartitions);
  const auto partition = [&](std::int32_t index) { return node.node().registry.find(topic, index); };
  for (std::int32_t index = 0; index < kPartitions; ++index) {
    ASSERT_EQ(produce(node, batch_of(1, 0), {.partition = index}).base_offset, 0);
    for (std::int64_t id = 2; id < 20'000; ++id) {
      const ProducerBatch batch{protocol::ProducerId{id}, 0, 0, 0};
      partition(index)->producers().stored(batch, {}, {}, node.node().clock.wall_now());
    }
  }
  const protocol::Bytes large = batch_of_values({std::string(std::size_t{512} << 10, 'x')});
  const auto append_until_saved = [&] {
    const storage::Offset before = partition(0)->view().kept_as_of;
    std::size_t bytes = 0;
    for (; partition(0)->view().kept_as_of == before && bytes < (std::size_t{64} << 20); bytes += large.size())
      EXPECT_EQ(produce(node, large).error, ErrorCode::kNone);
    return bytes;
  };
  append_until_saved();
  const std::size_t interval_bytes = append_until_saved();
  const std::size_t saved_bytes = kPartitions * partition(kPartitions - 1)->view().kept_state.size();
  ASSERT_GT(saved_bytes, std::size_t{6} << 20);
  EXPECT_GT(interval_bytes, 3 * saved_bytes);
  EXPECT_LT(interval_bytes, 5 * saved_bytes);
}

TEST_F(ProducerKeeperTest, PruningOnePartitionDoesNotPostponeSavingAnother) {
  constexpr std::int64_t kExpirationMs = 3'600'000;
  TestNode node({{"producer.id.expiration.ms", std::to_string(kExpirationMs)}}, &store_);
  const protocol::Uuid topic = create_topic(node, "t", 2);
  const Partition& appended = *node.node().registry.find(topic, 0);
  Partition& pruned = *node.node().registry.find(topic, 1);
  const std::int64_t now_ms = node.node().clock.wall_now().milliseconds;
  for (std::int64_t id = 0; id < 20'000; ++id)
    pruned.producers().stored({protocol::ProducerId{id}, 0, 0, 0}, {}, {}, {now_ms + id});
  const protocol::Bytes large = batch_of_values({std::string(std::size_t{512} << 10, 'x')});
  int sent = 0;
  for (; appended.view().kept_as_of == storage::Offset{} && sent < 100; ++sent) {
    // One more producer has expired each time.
    pruned.store().producer_keeper().prune(pruned, storage::Offset{},
                                           storage::AgeClock(protocol::WallTime{now_ms + kExpirationMs + sent + 1}));
    ASSERT_EQ(produce(node, large).error, ErrorCode::kNone);
  }
  ASSERT_GT(pruned.view().kept_state.size(), large.size());
  EXPECT_LT(sent, 35) << "16 MiB";
}

TEST_F(ProducerKeeperTest, ACleanStopSavesAPartitionThatWasPrunedSinceItsLastAppend) {
  TestNode node({}, &store_);
  Partition& partition = *node.node().registry.find(create_topic(node, "t"), 0);
  ASSERT_EQ(produce(node, batch_of(1, 0)).base_offset, 0);
  ProducerKeeper& keeper = partition.store().producer_keeper();
  keeper.prune(partition, storage::Offset{}, storage::AgeClock(protocol::WallTime{INT64_MAX / 2}));
  ASSERT_TRUE(partition.producers().empty());
  keeper.keep_all(node.node().lane.ages());
  EXPECT_EQ(partition.view().kept_as_of.value, 2);
}

TEST_F(ProducerKeeperTest, ForgetsProducersThatWereSilentTooLong) {
  produce_and_stop();
  TestNode node({{"producer.id.expiration.ms", "1"}}, &store_);
  const auto before = node.node().clock.wall_now();
  while (node.node().clock.wall_now().milliseconds < before.milliseconds + 3) continue;
  EXPECT_EQ(produce(node, batch_of(1, 99)).base_offset, 28) << "any sequence of one that is not known";
}

TEST_F(ProducerKeeperTest, LeavesARemovedPartitionAlone) {
  TestNode node({}, &store_);
  const protocol::Uuid topic = create_topic(node, "t");
  ASSERT_EQ(produce(node, batch_of(1, 0)).base_offset, 0);
  Partition* const partition = node.node().registry.find(topic, 0);
  ASSERT_NE(partition, nullptr);
  EXPECT_TRUE(node.node().registry.remove(*partition).has_value());
}

}  // namespace
}  // namespace braid::broker::producer_keeper_test
