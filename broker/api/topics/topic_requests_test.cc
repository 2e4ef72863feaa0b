// Topics by name and by id: what Metadata tells of them and DeleteTopics removes.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/testing/authorized_operations.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/20_delete_topics.h"

namespace braid::broker::topic_requests_test {
namespace {

using protocol::DeleteTopicsRequest;
using protocol::DeleteTopicsResponse;
using protocol::ErrorCode;
using protocol::MetadataRequest;
using protocol::MetadataResponse;
using protocol::Uuid;

constexpr Uuid kNobody{.bytes = {7}};

MetadataResponse metadata(TestNode& node, const std::vector<MetadataRequest::Topic>& topics,
                          std::int16_t version = 13) {
  MetadataRequest request;
  request.topics = topics;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  return node.ask<MetadataResponse>(request, version);
}

TEST(Metadata, CountsNoNamesWhereATopicIsAskedForByItsId) {
  TestNode node;
  const Uuid first = create_topic(node, "first");
  create_topic(node, "second");
  const auto told = metadata(node, {{{}, "second"}, {first, "second"}, {first, std::nullopt}, {kNobody, std::nullopt}});
  ASSERT_EQ(told.topics.size(), 2U);
  EXPECT_EQ(told.topics[0].name, "first");
  EXPECT_EQ(told.topics[1].error_code, ErrorCode::kUnknownTopicId);
  EXPECT_FALSE(told.topics[1].name);
}

TEST(Metadata, TellsNothingButTheErrorWhereIdsComeTooEarly) {
  TestNode node;
  const Uuid id = create_topic(node, "t");
  for (const std::int16_t version : {std::int16_t{10}, std::int16_t{11}}) {
    const auto told = metadata(node, {{id, "t"}}, version);
    ASSERT_EQ(told.topics.size(), 1U);
    EXPECT_EQ(told.topics[0].error_code, ErrorCode::kInvalidRequest);
    EXPECT_TRUE(told.brokers.empty());
    EXPECT_FALSE(told.cluster_id);
    EXPECT_EQ(told.controller_id, protocol::BrokerId{-1});
  }
}

TEST(Metadata, TellsTheOperationsOfANameWithoutATopic) {
  TestNode node;
  const auto told = metadata(node, {{{}, "missing"}, {{}, "no name"}});
  ASSERT_EQ(told.topics.size(), 2U);
  for (const auto& topic : told.topics) EXPECT_EQ(topic.topic_authorized_operations, kTopicOperations);
}

/// "t 42" for each answer; "null" for no name, "+id" where an id is told.
std::vector<std::string> removed(TestNode& node, const std::vector<DeleteTopicsRequest::DeleteTopicState>& topics) {
  DeleteTopicsRequest request;
  request.topics = topics;
  std::vector<std::string> told;
  for (const auto& each : node.ask<DeleteTopicsResponse>(request, 6).responses)
    told.push_back(std::string(each.name.value_or("null")) + (each.topic_id.unset() ? "" : "+id") + " " +
                   std::to_string(static_cast<int>(each.error_code)));
  return told;
}

using Told = std::vector<std::string>;

TEST(DeleteTopics, KeepsATopicThatIsNamedTwiceAndAnswersItOnce) {
  TestNode node;
  const Uuid a = create_topic(node, "a");
  const Uuid b = create_topic(node, "b");
  create_topic(node, "c");
  EXPECT_EQ(removed(node, {{"a", {}}, {"c", {}}, {"a", {}}}), (Told{"a 42", "c+id 0"}));
  EXPECT_EQ(removed(node, {{std::nullopt, b}, {std::nullopt, b}}), Told{"null+id 42"});
  EXPECT_EQ(removed(node, {{std::nullopt, a}, {"a", {}}, {"b", {}}, {std::nullopt, b}}), (Told{"a+id 42", "b+id 42"}));
  EXPECT_EQ(removed(node, {{"a", a}, {std::nullopt, {}}, {"gone", {}}, {std::nullopt, kNobody}}),
            (Told{"a+id 42", "null 42", "gone 3", "null+id 100"}));
  EXPECT_EQ(removed(node, {{"a", {}}, {std::nullopt, b}}), (Told{"a+id 0", "b+id 0"})) << "both are still there";
}

}  // namespace
}  // namespace braid::broker::topic_requests_test
