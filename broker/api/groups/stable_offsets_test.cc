// A coordinator that may have been replaced returns no stable offsets.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <span>
#include <utility>

#include "broker/partition/partition_errc.h"
#include "broker/testing/manual_replication.h"
#include "broker/testing/test_commits.h"
#include "broker/testing/test_groups.h"

namespace braid::broker::stable_offsets_test {
namespace {

class StableOffsets : public testing::Test {
 protected:
  void SetUp() override {
    node_.find_coordinator();
    create_topic(node_, "t");
    commit(node_, 100);
    node_.node().stores.replicate(replication_);
  }

  /// Asks for g three times in one request.
  OffsetFetchResponse fetch_stable(std::int16_t version) {
    const OffsetFetchRequest::Group group{.group_id = "g", .topics = std::nullopt};
    const std::array groups{group, group, group};
    OffsetFetchRequest request;
    request.require_stable = true;
    if (version >= 8) {
      request.groups = groups;
    } else {
      request.group_id = "g";
      request.topics = std::nullopt;
    }
    return node_.ask<OffsetFetchResponse>(request, version);
  }

  ManualReplication replication_;
  GroupNode node_{kQuick};
};

TEST_F(StableOffsets, AreRefusedWithARetriableErrorUnlessTheEpochIsConfirmed) {
  for (const auto& [cause, expected] :
       {std::pair(PartitionErrc::not_leader, ErrorCode::kNotCoordinator),
        std::pair(PartitionErrc::commit_timed_out, ErrorCode::kCoordinatorNotAvailable),
        std::pair(PartitionErrc::not_enough_replicas, ErrorCode::kCoordinatorNotAvailable)}) {
    replication_.confirmation = make_error_code(cause);
    EXPECT_EQ(fetch_stable(7).error_code, expected);
    for (const OffsetFetchResponse::Group& group : fetch_stable(9).groups) {
      EXPECT_EQ(group.error_code, expected);
      EXPECT_TRUE(group.topics.empty());
    }
    EXPECT_EQ(fetch(node_).offset, 100) << "a request without require_stable needs no other broker";
  }
}

TEST_F(StableOffsets, AreUnstableForEachRequestedPartitionWhenTheyAreRefused) {
  replication_.confirmation = make_error_code(PartitionErrc::not_leader);
  const std::array<std::int32_t, 1> indexes{0};
  const OffsetFetchRequest::Topic topic{.name = "t", .partition_indexes = indexes};
  const OffsetFetchRequest request{.group_id = "g", .topics = std::span(&topic, 1), .require_stable = true};
  const auto response = node_.ask<OffsetFetchResponse>(request, 7);
  EXPECT_EQ(response.error_code, ErrorCode::kNotCoordinator);
  ASSERT_EQ(response.topics.size(), 1U);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, ErrorCode::kUnstableOffsetCommit);
  EXPECT_EQ(response.topics[0].partitions[0].committed_offset, -1);
}

TEST_F(StableOffsets, NeedOneConfirmationForEachRequest) {
  for (int count = 1; count <= 2; ++count) {
    EXPECT_EQ(fetch_stable(9).groups[2].topics[0].partitions[0].committed_offset, 100);
    EXPECT_EQ(replication_.confirmation_count, count);
  }
}

}  // namespace
}  // namespace braid::broker::stable_offsets_test
