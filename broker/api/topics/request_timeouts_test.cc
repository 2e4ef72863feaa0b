// Administrative requests get a response while the disk has no space for their changes, or hangs.
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/messages/37_create_partitions.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::broker::request_timeouts_test {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kShortTimeoutMs = 1;

class StuckDisk : public testing::Test {
 protected:
  StuckDisk() {
    for (const char* const name : {"t", "deleted", "grown"}) create_topic(node_, name);
    produce(node_, batch_of_values({"a", "b"}));
    store_.stuck_at = store_.progress().synced.value;
  }
  ~StuckDisk() override { recover(); }

  void recover() {
    store_.stuck_at = -1;
    store_.waits_for_space = false;
    node_.node().stores.metadata_store().tell_writer_soon();
  }
  ErrorCode delete_records(std::int32_t timeout_ms) {
    const protocol::DeleteRecordsRequest::DeleteRecordsPartition partition{0, 1};
    const protocol::DeleteRecordsRequest::DeleteRecordsTopic topic{"t", {&partition, 1}};
    const protocol::DeleteRecordsRequest request{{&topic, 1}, timeout_ms};
    return node_.ask<protocol::DeleteRecordsResponse>(request, 2).topics[0].partitions[0].error_code;
  }
  ErrorCode create(std::int32_t timeout_ms) {
    const protocol::CreateTopicsRequest::CreatableTopic topic{"new", 1, 1, {}, {}};
    const protocol::CreateTopicsRequest request{{&topic, 1}, timeout_ms};
    return node_.ask<protocol::CreateTopicsResponse>(request, 7).topics[0].error_code;
  }
  ErrorCode grow(std::int32_t timeout_ms) {
    const protocol::CreatePartitionsRequest::CreatePartitionsTopic topic{"grown", 2, std::nullopt};
    const protocol::CreatePartitionsRequest request{{&topic, 1}, timeout_ms};
    return node_.ask<protocol::CreatePartitionsResponse>(request, 3).results[0].error_code;
  }
  ErrorCode remove(std::int32_t timeout_ms) {
    const protocol::DeleteTopicsRequest::DeleteTopicState topic{"deleted"};
    const protocol::DeleteTopicsRequest request{{&topic, 1}, {}, timeout_ms};
    return node_.ask<protocol::DeleteTopicsResponse>(request, 6).responses[0].error_code;
  }
  ErrorCode configure() {
    using Request = protocol::IncrementalAlterConfigsRequest;
    constexpr std::int8_t kTopicResource = 2;
    const Request::AlterableConfig config{"retention.ms", 0, "1000"};
    const Request::AlterConfigsResource resource{kTopicResource, "t", {&config, 1}};
    return node_.ask<protocol::IncrementalAlterConfigsResponse>(Request{{&resource, 1}}, 1).responses[0].error_code;
  }

  NarrowStore store_;
  TestNode node_{{}, &store_};
};

TEST_F(StuckDisk, AWriterWithoutSpaceFailsRequestsAndTheirRetriesLongBeforeTheirTimeout) {
  constexpr std::int32_t kLongTimeoutMs = 60'000;
  store_.waits_for_space = true;
  const std::vector errors{delete_records(kLongTimeoutMs),
                           create(kLongTimeoutMs),
                           grow(kLongTimeoutMs),
                           remove(kLongTimeoutMs),
                           configure(),
                           configure()};
  EXPECT_EQ(errors, std::vector(errors.size(), ErrorCode::kKafkaStorageError));
  recover();
  EXPECT_EQ(configure(), ErrorCode::kNone);
  EXPECT_EQ(delete_records(kLongTimeoutMs), ErrorCode::kNone);
}

TEST_F(StuckDisk, RequestsTimeOutWhileItHangsAndTakeEffectAfterwards) {
  const std::vector errors{delete_records(kShortTimeoutMs), create(kShortTimeoutMs), grow(kShortTimeoutMs),
                           remove(kShortTimeoutMs)};
  EXPECT_EQ(errors, std::vector(errors.size(), ErrorCode::kRequestTimedOut));
  recover();
  EXPECT_EQ(configure(), ErrorCode::kNone) << "no late response takes the place of this one";
  EXPECT_EQ(topic_of(node_, "grown")->partition_count, 2);
  EXPECT_EQ(node_.waiting_answers(), 0U);
}

}  // namespace
}  // namespace braid::broker::request_timeouts_test
