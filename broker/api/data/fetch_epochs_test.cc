// Fetch by clients that know a partition's leader or its last record by an epoch: after a start that had to cut off the
// log's end, what they know may be of the past.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/messages/21_delete_records.h"

namespace braid::broker::fetch_epochs_test {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

/// Three records of epoch 0, two of epoch 1.
class FetchEpochs : public testing::Test {
 protected:
  FetchEpochs() {
    {
      TestNode node({}, &store_);
      topic_ = create_topic(node, "t");
      store(node, {"a", "b", "c"});
    }
    raise_epochs(store_);
    node_.emplace(TestNode::Settings{}, &store_);
    store(*node_, {"d", "e"});
  }

  static void store(TestNode& node, const std::vector<std::string>& values) {
    ASSERT_EQ(produce(node, batch_of_values(values)).error, ErrorCode::kNone);
  }

  FetchResponse fetch(FetchRequest::FetchPartition asked, std::int16_t version = 12) {
    asked.partition_max_bytes = 1 << 20;
    FetchRequest::FetchTopic topic;
    if (version >= 13) {
      topic.topic_id = topic_;
    } else {
      topic.topic = "t";
    }
    topic.partitions = {&asked, 1};
    FetchRequest request;
    request.topics = {&topic, 1};
    return node_->ask<FetchResponse>(request, version);
  }

  FetchResponse::PartitionData fetch_after(std::int32_t last_epoch, std::int64_t offset) {
    FetchRequest::FetchPartition asked;
    asked.fetch_offset = offset;
    asked.last_fetched_epoch = last_epoch;
    return fetch(asked).responses[0].partitions[0];
  }

  FetchResponse fetch_from_leader(std::int32_t epoch, std::int16_t version = 12) {
    FetchRequest::FetchPartition asked;
    asked.current_leader_epoch = epoch;
    return fetch(asked, version);
  }

  storage::MemoryStore store_;
  protocol::Uuid topic_;
  std::optional<TestNode> node_;
};

TEST_F(FetchEpochs, OfTheLeaderAreChecked) {
  const auto error_for = [&](std::int32_t epoch) {
    return fetch_from_leader(epoch).responses[0].partitions[0].error_code;
  };
  EXPECT_EQ(error_for(-1), ErrorCode::kNone);
  EXPECT_EQ(error_for(0), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(error_for(1), ErrorCode::kNone);
  EXPECT_EQ(error_for(2), ErrorCode::kUnknownLeaderEpoch);
}

TEST_F(FetchEpochs, OfAFormerLeaderAreAnsweredWithTheLeaderAndItsAddress) {
  node_->facts().addresses = {{"PLAINTEXT", "broker.example", 19092}};
  for (std::int16_t version = 12; version <= 18; ++version) {
    const bool told = version >= 16;
    const FetchResponse response = fetch_from_leader(0, version);
    const auto& leader = response.responses[0].partitions[0].current_leader;
    EXPECT_EQ(leader.leader_id.value, told ? node_->facts().node_id : -1) << version;
    EXPECT_EQ(leader.leader_epoch, told ? 1 : -1) << version;
    ASSERT_EQ(response.node_endpoints.size(), told ? 1U : 0U) << version;
    if (!told) continue;
    EXPECT_EQ(response.node_endpoints[0].node_id, leader.leader_id);
    EXPECT_EQ(response.node_endpoints[0].host, "broker.example");
    EXPECT_EQ(response.node_endpoints[0].port, 19092);
    EXPECT_FALSE(response.node_endpoints[0].rack);
  }
  for (const std::int32_t epoch : {1, 2}) {
    const FetchResponse response = fetch_from_leader(epoch, 18);
    EXPECT_EQ(response.responses[0].partitions[0].current_leader.leader_id.value, -1) << epoch;
    EXPECT_TRUE(response.node_endpoints.empty()) << epoch;
  }
}

TEST_F(FetchEpochs, AHintOmitsAnAddressThatDependsOnTheClient) {
  node_.emplace(TestNode::Settings{{"advertised.localhost.clients", "127.0.0.2"}}, &store_);
  const FetchResponse response = fetch_from_leader(0, 18);
  EXPECT_EQ(response.responses[0].partitions[0].current_leader.leader_id.value, node_->facts().node_id);
  EXPECT_TRUE(response.node_endpoints.empty());
}

TEST_F(FetchEpochs, OfALastRecordThatIsNotOursAreAnsweredWithWhereHistoriesPart) {
  struct Case {
    std::int32_t last_epoch;
    std::int64_t offset;
    std::int32_t parts_after;
    std::int64_t parts_at;
  };
  for (const Case& given : {Case{0, 4, 0, 3}, Case{0, 99, 0, 3}, Case{1, 6, 1, 5}, Case{1, 99, 1, 5}}) {
    const auto told = fetch_after(given.last_epoch, given.offset);
    EXPECT_EQ(told.error_code, ErrorCode::kNone) << given.offset;
    EXPECT_EQ(told.diverging_epoch.epoch, given.parts_after) << given.offset;
    EXPECT_EQ(told.diverging_epoch.end_offset, given.parts_at) << given.offset;
    EXPECT_EQ(std::tuple(told.high_watermark, told.log_start_offset), std::tuple(5, 0)) << given.offset;
    EXPECT_TRUE(told.records->empty()) << given.offset;
  }
}

TEST_F(FetchEpochs, OfALastRecordThatIsOursAreReadOnFrom) {
  for (const auto& [last_epoch, offset] : {std::pair(0, 3), std::pair(1, 4), std::pair(1, 5)}) {
    const auto told = fetch_after(last_epoch, offset);
    EXPECT_EQ(told.error_code, ErrorCode::kNone) << offset;
    EXPECT_EQ(told.diverging_epoch.epoch, -1) << offset;
    EXPECT_EQ(told.records->empty(), offset == 5) << offset;
  }
}

TEST_F(FetchEpochs, DoNotMatterBelowTheLogStart) {
  const protocol::DeleteRecordsRequest::DeleteRecordsPartition below{.partition_index = 0, .offset = 4};
  const protocol::DeleteRecordsRequest::DeleteRecordsTopic topic{.name = "t", .partitions = {&below, 1}};
  protocol::DeleteRecordsRequest trimmed;
  trimmed.topics = {&topic, 1};
  node_->ask<protocol::DeleteRecordsResponse>(trimmed, 2);
  EXPECT_EQ(fetch_after(0, 3).error_code, ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(fetch_after(0, 3).diverging_epoch.epoch, -1);
  EXPECT_EQ(fetch_after(0, 6).error_code, ErrorCode::kNone);
  EXPECT_EQ(fetch_after(2, 4).error_code, ErrorCode::kOffsetOutOfRange) << "an epoch that never was";
}

}  // namespace
}  // namespace braid::broker::fetch_epochs_test
