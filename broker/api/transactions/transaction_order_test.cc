// Which append waits for which fsync, on a store whose fsyncs the test releases one at a time.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string_view>

#include "broker/partition/hosted_store.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/26_end_txn.h"

namespace braid::broker::transaction_order_test {
namespace {

class TransactionOrder : public testing::TestWithParam<const char*> {
 protected:
  void start(const char* layout) {
    store.sync_stuck_at = -1;
    node.emplace(
        TestNode::Settings{
            {"storage.layout", layout}, {"flush.mode", GetParam()}, {"transaction.state.log.num.partitions", "1"}},
        &store);
  }
  void TearDown() override { store.sync_stuck_at = -1; }

  /// Sends the first Produce of a version 2 transaction.
  void begin(const char* layout, const char* topic_flush_mode) {
    start(layout);
    create_topic(*node, "t", 1, {{"flush.mode", topic_flush_mode}});
    node->exchange(frame_of(protocol::FindCoordinatorRequest{.key = "id", .key_type = 1}, 3));
    node->run_until([&] { return coordinator() != nullptr; });
    node->exchange(frame_of(protocol::InitProducerIdRequest{"id", 600'000}, 4));
    fsync();
    const protocol::Bytes batch =
        batch_of_values({"v"}, {.producer_id = 0, .producer_epoch = 0, .base_sequence = 0, .transactional = true});
    node->send(produce_frame(batch, {.version = 12, .timeout_ms = 600'000, .transactional_id = "id"}));
  }
  void send_commit() { node->send(frame_of(protocol::EndTxnRequest{"id", protocol::ProducerId{0}, 0, true}, 5)); }
  /// Lets what is appended so far become durable, and nothing more.
  void fsync() { store.sync_stuck_at = node->node().stores.metadata_store().appended_end().value; }

  /// Waits for the state and the end of the topic, and checks that they stay once everything is written.
  void expect_stop_at(std::string_view state, std::int64_t end, std::size_t responses) {
    PartitionRegistry& registry = node->node().registry;
    const auto has_arrived = [&] {
      return coordinator() != nullptr && coordinator()->find("id")->state_name() == state &&
             registry.find(topic_of(*node, "t")->id, 0)->view().end.value == end &&
             node->waiting_answers() == responses;
    };
    const protocol::Instant deadline = registry.lane().clock().now() + std::chrono::seconds(20);
    node->run_until([&] { return has_arrived() || registry.lane().clock().now() > deadline; });
    node->run_until([&] { return store.progress().written >= registry.stores().metadata_store().appended_end(); });
    registry.lane().loop().run_for(std::chrono::milliseconds(20));
    EXPECT_TRUE(has_arrived()) << state << " with " << end << " offsets and " << responses << " responses";
  }
  const TransactionLog* coordinator() {
    return node->node().transactions.runtime().access_now("id").value_or(Access{}).log.get();
  }

  using Access = CoordinatorRuntime<TransactionLog>::Access;
  NarrowStore store;
  std::optional<TestNode> node;
};
INSTANTIATE_TEST_SUITE_P(FlushModes, TransactionOrder, testing::Values("sync", "async"));

TEST_P(TransactionOrder, OnACommitLogOnlyResponsesWait) {
  begin("commitlog", "sync");
  expect_stop_at("Ongoing", 1, 0);
  fsync();
  node->answer();
  send_commit();
  expect_stop_at("CompleteCommit", 2, 0);
  fsync();
  expect_stop_at("CompleteCommit", 2, 1);
}

TEST_P(TransactionOrder, OnSeparateLogsEachPhaseWaitsAndARestartRepeatsNoMarker) {
  begin("partition", GetParam());
  expect_stop_at("Ongoing", 0, 0);
  store.sync_stuck_at = -1;
  node->answer();
  fsync();
  send_commit();
  expect_stop_at("PrepareCommit", 1, 0);
  fsync();
  expect_stop_at("PrepareCommit", 2, 1);
  start("partition");
  expect_stop_at("CompleteCommit", 2, 0);
}

TEST_P(TransactionOrder, ACommitThatMeetsAFullDiskCompletesWhenThereIsSpace) {
  begin("commitlog", GetParam());
  store.sync_stuck_at = -1;
  node->answer();
  store.refusal = storage::StorageErrc::disk_full;
  send_commit();
  node->run_until([&] { return coordinator() == nullptr; });
  store.refusal.reset();
  expect_stop_at("CompleteCommit", 2, 1);
}

}  // namespace
}  // namespace braid::broker::transaction_order_test
