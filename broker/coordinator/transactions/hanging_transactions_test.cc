// A write without verification stands for the records that a restored directory brings back.
#include "broker/coordinator/transactions/hanging_transactions.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/testing/test_requests.h"
#include "broker/transport/request_frame.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/26_end_txn.h"

namespace braid::broker::hanging_transactions_test {
namespace {

using protocol::ErrorCode;
using protocol::ProducerId;

TEST(OpenTransactions, AwaitAMarkerOnlyFromTheStateThatListsThem) {
  using enum TransactionState;
  struct Case {
    TransactionState state;
    int epoch;
    bool awaits;
  };
  const OpenTransaction open{{"t", 0}, {ProducerId{7}, 5}};
  for (const Case& each :
       {Case{kOngoing, 5, true}, Case{kOngoing, 6, false}, Case{kOngoing, 4, false}, Case{kPrepareCommit, 5, true},
        Case{kPrepareCommit, 6, true}, Case{kPrepareAbort, 6, true}, Case{kPrepareCommit, 7, false},
        Case{kPrepareAbort, 4, false}, Case{kCompleteCommit, 5, false}, Case{kEmpty, 5, false}}) {
    const TransactionMetadata state{.producer = {ProducerId{7}, static_cast<std::int16_t>(each.epoch)},
                                    .state = each.state,
                                    .partitions = {{"t", 0}}};
    EXPECT_EQ(awaits_marker(state, open), each.awaits) << state.state_name() << " in epoch " << each.epoch;
    EXPECT_FALSE(awaits_marker(state, {{"t", 1}, open.producer}));
    EXPECT_FALSE(awaits_marker(state, {open.partition, {ProducerId{8}, 5}}));
  }
}

class Hanging : public testing::Test {
 protected:
  void start(const char* verifies) {
    node.emplace(TestNode::Settings{{"transaction.state.log.num.partitions", "2"},
                                    {"transaction.partition.verification.enable", verifies}},
                 &store);
  }
  void SetUp() override {
    start("false");
    create_topic(*node, "t");
  }
  template <class Done>
  void await(Done done) {
    const protocol::Instant deadline = node->node().clock.now() + std::chrono::seconds(30);
    node->run_until([&] { return done() || node->node().clock.now() > deadline; });
  }
  void await_coordinator() {
    await([&] {
      const auto logs = node->node().transactions.runtime().logs();
      return logs.size() == 2 && logs[0]->is_loaded() && logs[1]->is_loaded();
    });
  }
  /// The first one gets the producer id 0.
  void init() {
    node->exchange(frame_of(protocol::FindCoordinatorRequest{.key = "id", .key_type = 1}, 3));
    await_coordinator();
    ASSERT_EQ(node->ask<protocol::InitProducerIdResponse>(protocol::InitProducerIdRequest{"id", 600'000}, 4).error_code,
              ErrorCode::kNone);
  }
  void add() {
    const std::int32_t index = 0;
    const protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic topic{"t", {&index, 1}};
    node->exchange(frame_of(protocol::AddPartitionsToTxnRequest{{}, "id", ProducerId{0}, 0, {&topic, 1}}, 3));
  }
  void write(std::int64_t producer, std::int32_t sequence = 0) {
    const protocol::Bytes batch = batch_of_values(
        {"v"}, {.producer_id = producer, .producer_epoch = 0, .base_sequence = sequence, .transactional = true});
    ASSERT_EQ(produce(*node, batch, {.transactional_id = "id"}).error, ErrorCode::kNone);
  }
  void commit() {
    ASSERT_EQ(node->ask<protocol::EndTxnResponse>(protocol::EndTxnRequest{"id", ProducerId{0}, 0, true}, 3).error_code,
              ErrorCode::kNone);
  }
  Partition& partition() { return *node->node().registry.find(topic_of(*node, "t")->id, 0); }
  void expect_only_aborted(std::int64_t first, std::int64_t marker) {
    await([&] { return partition().last_stable_offset() == partition().view().end; });
    const auto aborted = partition().producers().find_aborted(storage::Offset{0}, partition().view().end);
    ASSERT_EQ(aborted.size(), 1U);
    EXPECT_EQ(aborted[0].first.value, first);
    EXPECT_EQ(aborted[0].marker.value, marker);
    EXPECT_EQ(partition().last_stable_offset(), partition().view().end);
  }

  storage::MemoryStore store;
  std::optional<TestNode> node;
};

TEST_F(Hanging, IsAbortedAtTheNextStartEvenWithoutACoordinator) {
  write(9);
  start("true");
  expect_only_aborted(0, 1);
}

TEST_F(Hanging, IsAbortedBesideATransactionThatIsStillCommitted) {
  init();
  add();
  write(0);
  write(9);
  start("true");
  await([&] { return node->node().transactions.counters().hanging_aborted > 0; });
  EXPECT_EQ(partition().last_stable_offset().value, 0);
  write(0, 1);
  commit();
  expect_only_aborted(1, 2);
}

TEST_F(Hanging, DoesNotBecomePartOfItsProducersNextTransaction) {
  init();
  write(0);
  add();
  write(0, 1);
  commit();
  expect_only_aborted(0, 1);
}

TEST_F(Hanging, OfAnEarlierEpochIsAbortedBeforeAConfirmedWrite) {
  write(9);
  HangingTransactions& hanging = node->node().transactions.hanging();
  EXPECT_FALSE(hanging.abort_earlier_epoch({ProducerId{9}, 0}, {"t", 0}));
  EXPECT_TRUE(hanging.abort_earlier_epoch({ProducerId{9}, 1}, {"t", 0}));
  EXPECT_FALSE(hanging.abort_earlier_epoch({ProducerId{9}, 1}, {"t", 0}));
  expect_only_aborted(0, 1);
}

TEST_F(Hanging, IsNotCommittedByTheMarkerOfALaterTransaction) {
  write(8);
  write(9);
  TransactionTarget target{"t", 0};
  MarkerWriter& markers = node->node().transactions.markers();
  ASSERT_TRUE(markers.try_append({{protocol::ControlType::kCommit, 8, 1}, TransactionVersion::kV2, {&target, 1}}));
  ASSERT_TRUE(markers.try_append({{protocol::ControlType::kCommit, 9, 2}, TransactionVersion::kV2, {&target, 1}}));
  expect_only_aborted(1, 3);
}

TEST_F(Hanging, IsNotJudgedByABrokerThatLacksAPartitionOfTheState) {
  init();
  add();
  const auto check = [&](std::vector<std::int32_t> state_partitions) {
    const TransactionCheck asked{
        std::move(state_partitions), {{{"t", 0}, {ProducerId{9}, 0}}, {{"t", 0}, {ProducerId{0}, 0}}}, true};
    const protocol::Bytes body = encode_transaction_check(asked);
    const protocol::Bytes frame = frame_request(kCheckTransactionsApiKey, 0, body);
    const protocol::Bytes reply = joined(std::get<Reply>(node->exchange({frame.begin() + 4, frame.end()})));
    return *decode_transaction_check_result(protocol::ByteView(reply).subspan(8));
  };
  EXPECT_EQ(check({0, 1}).error, ErrorCode::kNone);
  EXPECT_EQ(check({0, 1}).known, std::vector{1});
  EXPECT_EQ(check({0, 1, 2}).error, ErrorCode::kNotCoordinator);
}

}  // namespace
}  // namespace braid::broker::hanging_transactions_test
