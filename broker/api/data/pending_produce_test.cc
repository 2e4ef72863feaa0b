// A Produce response that waits for space in the log or for its fsync keeps the result of each partition.
#include "broker/api/data/pending_produce.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/00_produce.h"

namespace braid::broker::pending_produce_test {
namespace {

using protocol::ErrorCode;
using protocol::ProduceRequest;

constexpr std::int16_t kVersion = 9;

class PendingProduceTest : public testing::Test {
 protected:
  void SetUp() override {
    create_topic(node_, "compacted", 1, {{"cleanup.policy", "compact"}});
    create_topic(node_, "t");
  }

  /// Sends two records without keys to both topics. The compacted one rejects each of them.
  std::uint64_t send_to_both(std::int32_t timeout_ms) {
    const protocol::Bytes batch = batch_of_values({"a", "b"});
    const ProduceRequest::PartitionProduceData partition{.index = 0, .records = protocol::ByteView(batch)};
    const std::array<ProduceRequest::TopicProduceData, 2> topics{
        {{.name = "compacted", .partition_data = {&partition, 1}}, {.name = "t", .partition_data = {&partition, 1}}}};
    return node_.send(frame_of(ProduceRequest{.acks = -1, .timeout_ms = timeout_ms, .topic_data = topics}, kVersion));
  }

  /// Waits for the response to send_to_both(), and compares it with the result that is expected for the valid batch.
  void expect_response(std::uint64_t request, ErrorCode error, std::int64_t base_offset) {
    node_.run_until([&] { return node_.waiting_answers() > 0; });
    const protocol::Bytes bytes = joined(std::get<Reply>(node_.take_answer(request).value()));
    protocol::Reader in(protocol::ByteView(bytes).subspan(reply_header_bytes({protocol::find_api(0), kVersion, 0})));
    protocol::Arena arena;
    protocol::ProduceResponse response;
    ASSERT_TRUE(protocol::decode(in, kVersion, arena, response).has_value());
    ASSERT_EQ(response.responses.size(), 2U);

    EXPECT_EQ(response.responses[0].name, "compacted");
    const PartitionProduceResult& rejected = response.responses[0].partition_responses[0];
    EXPECT_EQ(rejected.error_code, ErrorCode::kInvalidRecord);
    EXPECT_NE(rejected.error_message.value_or(""), "");
    ASSERT_EQ(rejected.record_errors.size(), 2U);
    EXPECT_EQ(rejected.record_errors[1].batch_index, 1);
    EXPECT_NE(rejected.record_errors[1].batch_index_error_message.value_or("").find("key"), std::string::npos);

    EXPECT_EQ(response.responses[1].name, "t");
    EXPECT_EQ(response.responses[1].partition_responses[0].error_code, error);
    EXPECT_EQ(response.responses[1].partition_responses[0].base_offset, base_offset);
  }

  void stall_disk() { store_.stuck_at = store_.progress().synced.value; }
  void resume_disk() {
    store_.stuck_at = -1;
    node_.node().stores.metadata_store().tell_writer_soon();
  }
  std::size_t pending_count() { return node_.node().lane.pending().size(); }

  NarrowStore store_;
  TestNode node_{{}, &store_};
};

TEST_F(PendingProduceTest, RespondsWhenTheLogIsDurable) {
  stall_disk();
  const std::uint64_t request = send_to_both(600'000);
  node_.run_until([&] { return pending_count() == 1; });
  EXPECT_EQ(node_.waiting_answers(), 0U);
  EXPECT_EQ(node_.node().request_bytes.used_bytes(), 0U) << "the frame is not kept";
  resume_disk();
  expect_response(request, ErrorCode::kNone, 0);
  EXPECT_EQ(pending_count(), 0U);
}

TEST_F(PendingProduceTest, TimesOutOnlyThePartitionsThatWaitAndRespondsOnce) {
  stall_disk();
  expect_response(send_to_both(1), ErrorCode::kRequestTimedOut, -1);
  EXPECT_EQ(pending_count(), 1U) << "the log still refers to it";
  resume_disk();
  node_.run_until([&] { return pending_count() == 0; });
  EXPECT_EQ(node_.waiting_answers(), 0U);
}

TEST_F(PendingProduceTest, KeepsRecordErrorsWhileTheRequestWaitsForSpace) {
  store_.refusal = storage::StorageErrc::not_yet;
  const std::uint64_t request = send_to_both(600'000);
  StoreSet& stores = node_.node().stores;
  node_.run_until([&] { return stores.room_waiter_count() == 1; });
  store_.refusal.reset();
  stores.retry_room_waiters();
  expect_response(request, ErrorCode::kNone, 0);
  EXPECT_EQ(node_.node().request_bytes.used_bytes(), 0U);
}

struct CountingWaiter final : AckWaiter {
  void acknowledged(bool reached) override { count += reached ? 1 : 0; }
  int count = 0;
};

TEST_F(PendingProduceTest, AnEarlierPositionIsAwaitedBehindALaterOne) {
  HostedStore& store = node_.node().stores.metadata_store();
  stall_disk();
  send_to_both(600'000);
  node_.run_until([&] { return pending_count() == 1; });
  const storage::LogPosition earlier = store.appended_end();
  send_to_both(600'000);
  node_.run_until([&] { return pending_count() == 2; });
  CountingWaiter waiter;
  store.await(storage::Durability::kSynced, earlier, waiter);
  EXPECT_EQ(waiter.count, 0);
  resume_disk();
  node_.run_until([&] { return waiter.count == 1; });
  EXPECT_EQ(node_.waiting_answers(), 2U);
}

}  // namespace
}  // namespace braid::broker::pending_produce_test
