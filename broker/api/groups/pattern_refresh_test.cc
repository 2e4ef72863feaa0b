// When the regular expressions of consumer groups are evaluated, and with which ACLs.
#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/groups/limits.h"
#include "broker/metadata/security_image.h"
#include "broker/testing/group_node.h"
#include "broker/testing/narrow_store.h"
#include "protocol/messages/68_consumer_group_heartbeat.h"

namespace braid::broker::pattern_refresh_test {
namespace {

/// The change is applied when the node's loop next runs.
void queue_change(TestNode& node, MetadataRecord record) {
  auto change = node.node().metadata.commit([kept = std::move(record)] { return MetadataDecision{kept}; });
  boost::asio::co_spawn(node.node().lane.loop(), std::move(change), boost::asio::detached);
}

TEST(PatternRefresh, IgnoresChangesThatCannotAffectAGroup) {
  GroupNode node;
  node.find_coordinator();
  const MetadataEnvironment& environment = node.node().groups.environment();
  const std::int64_t version = environment.version();
  create_topic(node, "t");
  queue_change(node, record_of_config(ConfigResource::kTopic, "t", "retention.ms", "1000"));
  create_topic(node, "u");
  EXPECT_TRUE(topic_of(node, "t")->configs.contains("retention.ms"));
  EXPECT_EQ(environment.version(), version + 2);

  for (const char* const group : {"a", "b"})
    queue_change(node, record_of_config(ConfigResource::kGroup, group, "consumer.session.timeout.ms", "50000"));
  delete_topic(node, "u");
  EXPECT_EQ(environment.version(), version + 5);
}

TEST(GroupEnvironments, RememberWhichTopicsHaveChangedRecently) {
  GroupNode node;
  MetadataEnvironment environment(node.node().clock, std::chrono::hours(1));
  environment.update(node.node().metadata.image());
  const auto create = [&](const char* name, std::size_t count) {
    const TopicChange change{nullptr, std::make_shared<const TopicImage>(TopicImage{{}, name, 1, {}, nullptr})};
    environment.update(environment.image(), std::vector(count, change));
  };
  const auto is_t = [](std::string_view name) { return name == "t"; };
  const std::int64_t before = environment.version();
  create("t", 1);
  const std::int64_t after = environment.version();
  create("u", kRecentTopicChangesMax - 1);
  EXPECT_TRUE(environment.topics_may_have_changed(before, is_t));
  EXPECT_FALSE(environment.topics_may_have_changed(after, is_t));
  create("u", 1);
  EXPECT_TRUE(environment.topics_may_have_changed(before, is_t)) << "the change was dropped from the list";
  EXPECT_FALSE(environment.topics_may_have_changed(after, is_t));
}

TEST(PatternRefresh, ConsidersOnlyTheChangedTopicsUntilAnAclChanges) {
  GroupNode node;
  node.find_coordinator();
  create_topic(node, "t1");
  create_topic(node, "t2");
  const MetadataEnvironment& environment = node.node().groups.environment();
  ConsumerGroupHeartbeatRequest request;
  request.group_id = "g";
  request.member_id = "a";
  request.rebalance_timeout_ms = 60'000;
  request.subscribed_topic_regex = "t.*";
  request.topic_partitions.emplace();
  request.member_epoch = node.ask<protocol::ConsumerGroupHeartbeatResponse>(request, 1).member_epoch;
  const std::int64_t version = environment.version();
  create_topic(node, "t3");
  create_topic(node, "u");
  delete_topic(node, "t1");
  EXPECT_EQ(environment.only_topics_changed(version), (std::vector<std::string>{"t1", "u", "t3"}));
  node.ask<protocol::ConsumerGroupHeartbeatResponse>(request, 1);
  EXPECT_EQ(node.log_of_g().machine().find_consumer_group("g")->subscribed_topics(), (SubscribedTopics{"t2", "t3"}));

  queue_change(node, record_of_acl({ResourceType::kTopic, PatternType::kLiteral, "u", "User:*", "*", AclOperation::kAll,
                                    AclPermission::kDeny}));
  create_topic(node, "v");
  EXPECT_EQ(environment.only_topics_changed(version), std::nullopt);
}

TEST(PatternRefresh, AppliesAnAclThatOvertakesTheHeartbeat) {
  NarrowStore store;
  GroupNode node(quick({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                        {"allow.everyone.if.no.acl.found", "true"}}),
                 &store);
  node.find_coordinator();
  create_topic(node, "t");
  create_topic(node, "u");
  ConsumerGroupHeartbeatRequest request;
  request.group_id = "g";
  request.member_id = "a";
  request.rebalance_timeout_ms = 60'000;
  request.subscribed_topic_regex = "";
  request.topic_partitions.emplace();
  store.refusal = storage::StorageErrc::not_yet;
  node.send(frame_of(request, 1));
  node.run_until([&] { return node.log_of_g().decision_waits(); });

  request.subscribed_topic_regex = "t|u";
  node.send(frame_of(request, 1));  // it waits behind the first, with the ACLs of its arrival
  boost::asio::post(node.node().lane.loop(), [&] { store.refusal.reset(); });
  queue_change(node, record_of_acl({ResourceType::kTopic, PatternType::kLiteral, "u", "User:*", "*", AclOperation::kAll,
                                    AclPermission::kDeny}));
  node.answer();
  node.answer();
  EXPECT_EQ(node.log_of_g().machine().find_consumer_group("g")->subscribed_topics(), SubscribedTopics{"t"});
}

}  // namespace
}  // namespace braid::broker::pattern_refresh_test
