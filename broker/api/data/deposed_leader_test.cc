// Errors that are decided while the disk is stuck are sent without waiting for it.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/manual_replication.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"

namespace braid::broker::deposed_leader_test {
namespace {

using protocol::ErrorCode;
using Errors = std::vector<ErrorCode>;

constexpr std::int16_t kVersion = 9;
constexpr std::int16_t kAcksAll = -1;
constexpr std::int16_t kAcksLeader = 1;

class DeposedLeader : public testing::Test {
 protected:
  void SetUp() override {
    create_topic(node_, "t", 2);
    node_.node().stores.replicate(replication_);
    set_status({.replicates_synchronously = true, .requires_fsync = true});
    store_.stuck_at = store_.progress().synced.value;
  }
  void TearDown() override { resume_disk(); }

  Partition& partition() { return *node_.node().registry.find(node_.node().metadata.image()->find("t")->id, 0); }
  void set_status(const ReplicaStatus& status) {
    node_.node().registry.set_status(partition(), status);
    run_ready_jobs(node_);
  }
  void depose() { set_status({.role = ReplicaRole::kFollower}); }
  void resume_disk() {
    store_.stuck_at = -1;
    store_.refusal.reset();
    node_.node().stores.retry_room_waiters();
    node_.node().stores.metadata_store().tell_writer_soon();
    node_.run_until([&] { return node_.node().lane.pending().size() == 0; });
  }

  std::uint64_t send(std::int16_t acks, std::int32_t index = 0) {
    const protocol::Bytes batch = batch_of_values({"a"});
    const std::uint64_t request = node_.send(
        produce_frame(batch, {.partition = index, .version = kVersion, .acks = acks, .timeout_ms = 600'000}));
    run_ready_jobs(node_);
    return request;
  }

  /// Sends the next batch of one idempotent producer to each of the partitions.
  std::uint64_t send_idempotent(const std::vector<std::int32_t>& indexes) {
    std::vector<protocol::Bytes> bytes;
    bytes.reserve(indexes.size());
    BatchesByPartition batches;
    for (const std::int32_t index : indexes) {
      bytes.push_back(
          batch_of_values({"a"}, {.producer_id = 7, .producer_epoch = 0, .base_sequence = sequences_[index]++}));
      batches.emplace_back(index, bytes.back());
    }
    const std::uint64_t request = node_.send(produce_frame_for_each(batches, {.timeout_ms = 600'000}));
    run_ready_jobs(node_);
    return request;
  }

  /// Empty if the response does not come long before the request's own timeout.
  Errors await_results(std::uint64_t request) {
    const protocol::Instant deadline = node_.node().clock.now() + std::chrono::minutes(1);
    Errors errors;
    node_.run_until([&] {
      if (node_.node().clock.now() > deadline) return true;
      if (errors.empty()) errors = results_of(request);
      return !errors.empty();
    });
    return errors;
  }

  /// Empty if there is no response yet.
  std::optional<ErrorCode> result_of(std::uint64_t request) {
    const Errors errors = results_of(request);
    return errors.empty() ? std::nullopt : std::optional(errors.front());
  }
  Errors results_of(std::uint64_t request) {
    const std::optional<Completion> completion = node_.take_answer(request);
    if (!completion) return {};
    const protocol::Bytes bytes = joined(std::get<Reply>(*completion));
    const std::size_t header_bytes = reply_header_bytes({protocol::find_api(0), kVersion, 0});
    Errors errors;
    for (const Produced& each : decode_each_produced(protocol::ByteView(bytes).subspan(header_bytes), kVersion))
      errors.push_back(each.error);
    return errors;
  }

  std::map<std::int32_t, std::int32_t> sequences_;
  NarrowStore store_;
  ManualReplication replication_;
  TestNode node_{{}, &store_};
};

TEST_F(DeposedLeader, FailsAllPipelinedRequestsBeforeTheirFsync) {
  const std::vector<std::uint64_t> requests{send(kAcksAll), send(kAcksLeader), send(kAcksAll), send(kAcksLeader)};
  EXPECT_EQ(node_.waiting_answers(), 0U);
  depose();
  for (const std::uint64_t request : requests) EXPECT_EQ(result_of(request), ErrorCode::kNotLeaderOrFollower);
  resume_disk();
  EXPECT_EQ(node_.waiting_answers(), 0U) << "each request has one response";
}

TEST_F(DeposedLeader, AnIdempotentProducersErrorDoesNotWaitForAPartitionThatStays) {
  const std::uint64_t earlier = send_idempotent({1});
  const std::uint64_t both = send_idempotent({0, 1});
  const std::uint64_t later = send_idempotent({1});
  depose();
  EXPECT_EQ(await_results(earlier), Errors{ErrorCode::kRequestTimedOut}) << "responses are sent in order";
  EXPECT_EQ(await_results(both), (Errors{ErrorCode::kNotLeaderOrFollower, ErrorCode::kRequestTimedOut}));
  EXPECT_EQ(result_of(later), std::nullopt);
  resume_disk();
  EXPECT_EQ(result_of(later), ErrorCode::kNone);
  EXPECT_EQ(node_.waiting_answers(), 0U) << "each request has one response";
}

TEST_F(DeposedLeader, TheErrorOfAShrunkIsrDoesNotWaitForAnotherPartition) {
  const std::uint64_t both = send_idempotent({0, 1});
  set_status({.has_enough_replicas = false, .replicates_synchronously = true, .requires_fsync = true});
  EXPECT_EQ(await_results(both), (Errors{ErrorCode::kNotEnoughReplicasAfterAppend, ErrorCode::kRequestTimedOut}));
}

TEST_F(DeposedLeader, ARejectedRetryDoesNotWaitForAPartitionThatStays) {
  depose();
  const std::uint64_t earlier = send_idempotent({1});
  EXPECT_EQ(result_of(send_idempotent({0})), ErrorCode::kNotLeaderOrFollower);
  const std::uint64_t both = send_idempotent({1, 0});
  EXPECT_EQ(await_results(earlier), Errors{ErrorCode::kRequestTimedOut});
  EXPECT_EQ(await_results(both), (Errors{ErrorCode::kRequestTimedOut, ErrorCode::kNotLeaderOrFollower}));
}

TEST_F(DeposedLeader, AProducerThatWouldWriteDuplicatesGetsNoEarlyTimeout) {
  const std::uint64_t stays = send(kAcksAll, 1);
  const std::uint64_t moves = send(kAcksAll, 0);
  depose();
  // This response shows that the time for an early timeout has passed.
  EXPECT_EQ(await_results(send_idempotent({1, 0})).size(), 2U);
  EXPECT_EQ(result_of(moves), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(result_of(stays), std::nullopt);
  resume_disk();
  EXPECT_EQ(result_of(stays), ErrorCode::kNone);
}

TEST_F(DeposedLeader, RefusesATransactionalBatchWithoutAskingItsCoordinator) {
  set_status({.has_enough_replicas = false, .replicates_synchronously = true, .requires_fsync = true});
  const protocol::Bytes batch =
      batch_of_values({"a"}, {.producer_id = 7, .producer_epoch = 0, .base_sequence = 0, .transactional = true});
  const std::uint64_t request =
      node_.send(produce_frame(batch, {.version = kVersion, .acks = kAcksAll, .transactional_id = "unknown"}));
  run_ready_jobs(node_);
  EXPECT_EQ(result_of(request), ErrorCode::kNotEnoughReplicas);
}

TEST_F(DeposedLeader, AShrunkIsrFailsOnlyTheRequestsThatNeedIt) {
  const std::uint64_t for_all = send(kAcksAll);
  const std::uint64_t for_leader = send(kAcksLeader);
  set_status({.has_enough_replicas = false, .replicates_synchronously = true, .requires_fsync = true});
  EXPECT_EQ(result_of(for_all), ErrorCode::kNotEnoughReplicasAfterAppend);
  EXPECT_EQ(result_of(for_leader), std::nullopt);
  resume_disk();
  EXPECT_EQ(result_of(for_leader), ErrorCode::kNone);
}

TEST_F(DeposedLeader, AHighWatermarkWithoutFsyncsDoesNotAcknowledgeATopicThatRequiresThem) {
  ASSERT_EQ(partition().settings().durability, storage::Durability::kSynced);
  set_status({.replicates_synchronously = true, .requires_fsync = false});
  const std::uint64_t request = send(kAcksAll);
  partition().raise_high_watermark(partition().view().end, 0);
  EXPECT_EQ(result_of(request), std::nullopt);
  resume_disk();
  EXPECT_EQ(result_of(request), ErrorCode::kNone);
}

TEST_F(DeposedLeader, ItsRequestsDoNotWaitForSpaceBehindThoseOfAnotherPartition) {
  store_.refusal = storage::StorageErrc::not_yet;
  const std::uint64_t other = send(kAcksAll, 1);
  const std::uint64_t queued = send(kAcksAll);
  EXPECT_EQ(node_.node().stores.room_waiter_count(), 2U);
  depose();
  EXPECT_EQ(result_of(queued), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(result_of(send(kAcksLeader)), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(result_of(other), std::nullopt);
  resume_disk();
  EXPECT_EQ(result_of(other), ErrorCode::kNone);
}

boost::asio::awaitable<void> write_marker(TestNode& node, TransactionTarget& target, bool& has_finished) {
  const MarkerWrite markers{.marker = {.type = protocol::ControlType::kAbort, .producer_id = 7},
                            .targets = {&target, 1}};
  co_await node.node().transactions.markers().write(std::span(&markers, 1), protocol::Instant::max());
  has_finished = true;
}

TEST_F(DeposedLeader, FailsATransactionMarkerThatWaitsForSpace) {
  store_.refusal = storage::StorageErrc::not_yet;
  TransactionTarget target{"t", 0};
  bool has_finished = false;
  spawn(node_.node().lane.loop(), write_marker(node_, target, has_finished));
  run_ready_jobs(node_);
  EXPECT_FALSE(has_finished);
  depose();
  EXPECT_TRUE(has_finished);
  resume_disk();
  node_.run_until([&] { return has_finished; });
  EXPECT_EQ(target.error, ErrorCode::kNotLeaderOrFollower);
}

}  // namespace
}  // namespace braid::broker::deposed_leader_test
