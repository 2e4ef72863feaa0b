// CreateTopics through dispatch: what the answer tells of a topic, and how counts and assignments go together. Which
// topics are refused is topics_test's.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <vector>

#include "broker/testing/test_node.h"
#include "protocol/messages/19_create_topics.h"

namespace braid::broker::create_topics_test {
namespace {

using protocol::BrokerId;
using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ErrorCode;
using Asked = CreateTopicsRequest::CreatableTopic;

constexpr std::int16_t kLatest = 7;

CreateTopicsResponse create(TestNode& node, std::span<const Asked> topics, std::int16_t version = kLatest,
                            bool validate_only = false) {
  CreateTopicsRequest request;
  request.topics = topics;
  request.validate_only = validate_only;
  return node.ask<CreateTopicsResponse>(request, version);
}

Asked wanted(std::string_view name, std::int32_t partitions = -1, std::int16_t replicas = -1) {
  Asked asked;
  asked.name = name;
  asked.num_partitions = partitions;
  asked.replication_factor = replicas;
  return asked;
}

TEST(CreateTopics, TellsTheDefaultsThatItTook) {
  TestNode node(TestNode::Settings{{"num.partitions", "3"}});
  for (std::int16_t version = 4; version <= kLatest; ++version) {
    const std::string name = "version-" + std::to_string(version);
    const Asked asked = wanted(name);
    const auto response = create(node, {&asked, 1}, version);
    const auto& told = response.topics[0];
    EXPECT_EQ(told.error_code, ErrorCode::kNone);
    EXPECT_FALSE(told.error_message) << "null, not empty";
    EXPECT_EQ(node.node().metadata.image()->find(name)->partition_count, 3);
    EXPECT_EQ(told.topic_id, version >= 7 ? node.node().metadata.image()->find(name)->id : protocol::Uuid{});
    if (version < 5) continue;
    EXPECT_EQ(told.num_partitions, 3);
    EXPECT_EQ(told.replication_factor, 1);
    const auto retention = std::ranges::find(*told.configs, std::string_view("retention.ms"),
                                             &CreateTopicsResponse::CreatableTopicConfigs::name);
    ASSERT_NE(retention, told.configs->end());
    EXPECT_EQ(retention->value, "604800000");
  }
}

// As Kafka, which shows them otherwise in DescribeConfigs.
TEST(CreateTopics, TellsValuesAsTheyWereTypedAndWhereTheyComeFrom) {
  TestNode node(TestNode::Settings{{"log.retention.hours", "24"}, {"log.preallocate", "TRUE"}});
  const std::array values = {CreateTopicsRequest::CreatableTopicConfig{"cleanup.policy", "delete , compact"}};
  Asked asked = wanted("t");
  asked.configs = values;
  const auto response = create(node, {&asked, 1});
  const auto told = [&](std::string_view key) {
    const auto& configs = *response.topics[0].configs;
    const auto found = std::ranges::find(configs, key, &CreateTopicsResponse::CreatableTopicConfigs::name);
    protocol::check(found != configs.end(), "the key is told");
    return std::to_string(found->config_source) + ":" + std::string(found->value.value_or("null"));
  };
  EXPECT_EQ(told("cleanup.policy"), "1:delete , compact");
  EXPECT_EQ(told("preallocate"), "4:TRUE");
  EXPECT_EQ(told("retention.ms"), "4:86400000");
  EXPECT_EQ(told("segment.ms"), "5:604800000");
}

TEST(CreateTopics, MakesNothingWhenItOnlyValidates) {
  TestNode node;
  const std::array asked = {wanted("good", 2, 1), wanted("bad", 2, 2)};
  const auto response = create(node, asked, kLatest, true);
  EXPECT_EQ(response.topics[0].error_code, ErrorCode::kNone);
  EXPECT_EQ(response.topics[0].num_partitions, 2);
  EXPECT_FALSE(response.topics[0].topic_id.unset()) << "as Kafka, which makes one up";
  EXPECT_EQ(response.topics[1].error_code, ErrorCode::kInvalidReplicationFactor);
  EXPECT_TRUE(response.topics[1].configs && response.topics[1].configs->empty()) << "none, not null";
  EXPECT_EQ(node.node().metadata.image()->find("good"), nullptr);
}

TEST(CreateTopics, AnswersATopicThatIsNamedTwiceOnceAndMakesTheOthers) {
  TestNode node;
  const std::array asked = {wanted("twice"), wanted("once"), wanted("twice")};
  const auto response = create(node, asked);
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_EQ(response.topics[0].error_code, ErrorCode::kInvalidRequest);
  EXPECT_EQ(response.topics[1].error_code, ErrorCode::kNone);
  EXPECT_EQ(node.node().metadata.image()->find("twice"), nullptr);
}

struct AssignmentCase {
  const char* name;
  std::vector<std::int32_t> partitions;
  std::int32_t count;
  std::int16_t replicas;
  std::int32_t broker;
  ErrorCode error;
};

class AssignedTopic : public testing::TestWithParam<AssignmentCase> {};

TEST_P(AssignedTopic, IsMadeAsAssignedOrRefused) {
  const AssignmentCase& given = GetParam();
  TestNode node;
  const BrokerId broker{given.broker};
  std::vector<CreateTopicsRequest::CreatableReplicaAssignment> assignments;
  for (const std::int32_t partition : given.partitions) assignments.push_back({partition, {&broker, 1}});
  Asked asked = wanted("t", given.count, given.replicas);
  asked.assignments = assignments;
  for (std::int16_t version = 2; version <= kLatest; ++version)
    EXPECT_EQ(create(node, {&asked, 1}, version, true).topics[0].error_code, given.error) << version;
  EXPECT_EQ(create(node, {&asked, 1}).topics[0].error_code, given.error);
  const auto* const made = node.node().metadata.image()->find("t");
  ASSERT_EQ(made != nullptr, given.error == ErrorCode::kNone);
  if (made == nullptr) return;
  EXPECT_EQ(static_cast<std::size_t>(made->partition_count), given.partitions.size());
}

INSTANTIATE_TEST_SUITE_P(
    Table, AssignedTopic,
    testing::Values(AssignmentCase{"to_this_broker", {1, 0, 2}, -1, -1, 1, ErrorCode::kNone},
                    AssignmentCase{"beside_a_count", {0, 1}, 2, -1, 1, ErrorCode::kInvalidRequest},
                    AssignmentCase{"beside_replicas", {0, 1}, -1, 1, 1, ErrorCode::kInvalidRequest},
                    AssignmentCase{"to_another_broker", {0, 1}, -1, -1, 2, ErrorCode::kInvalidReplicaAssignment},
                    AssignmentCase{"with_a_gap", {0, 2}, -1, -1, 1, ErrorCode::kInvalidReplicaAssignment},
                    AssignmentCase{"twice_the_same", {0, 0}, -1, -1, 1, ErrorCode::kInvalidReplicaAssignment}),
    [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace braid::broker::create_topics_test
