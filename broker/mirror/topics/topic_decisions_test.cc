// Each test scripts what the source lists, and compares it with a local topic.
#include "broker/mirror/topics/topic_decisions.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "broker/metadata/mirror_records.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker::topic_decisions_test {

protocol::Uuid id_of(unsigned char number) {
  protocol::Uuid id{};
  id.bytes.back() = number;
  return id;
}

client::TopicMetadata listed(const std::string& name, std::size_t partitions = 2, unsigned char id = 7) {
  return {name, id_of(id), false, std::vector<client::PartitionMetadata>(partitions, {1, {1, 2}, {1, 2}, 0})};
}

SourceTopics listing(std::vector<client::TopicMetadata> topics, const std::string& patterns = ".*") {
  Config config;
  config.set({"mirror.topics", patterns, ConfigOrigin::kFile, "test"});
  config.set({"mirror.topics.exclude", ".*-test", ConfigOrigin::kFile, "test"});
  return select_source_topics(std::move(topics), *NameFilter::load(config, "mirror.topics"));
}

/// The local topic "orders", with two partitions.
TopicImage copy_with(const std::optional<MirrorState>& state) {
  return {id_of(99),
          "orders",
          2,
          {},
          with_mirror_state(derive_topic_settings({}, Config()),
                            state ? std::make_shared<const MirrorState>(*state) : nullptr)};
}

TEST(TopicDecisions, InternalInvalidAndExcludedTopicsAreNotSelected) {
  client::TopicMetadata internal = listed("_vendor");
  internal.internal = true;
  const SourceTopics source = listing(
      {listed("orders"), listed("orders-test"), listed("__consumer_offsets"), listed("o/rders"), internal}, "o.*, _.*");
  ASSERT_EQ(source.selected.size(), 1U);
  EXPECT_TRUE(source.selected.contains("orders"));
  EXPECT_EQ(source.unmatched, (std::vector<NamePattern>{{"mirror.topics", "_.*"}}));
}

TEST(TopicDecisions, AListingChangesWithLeadersButNotWithInSyncReplicas) {
  const SourceTopics before = listing({listed("orders")});
  SourceTopics after = before;
  after.selected.at("orders").partitions[1].isr = {1};
  EXPECT_TRUE(is_same_listing(before, after));
  ++after.selected.at("orders").partitions[1].leader_epoch;
  EXPECT_FALSE(is_same_listing(before, after));
  EXPECT_FALSE(is_same_listing(before, listing({listed("orders", 3)})));
  EXPECT_FALSE(is_same_listing(before, listing({listed("orders", 2, 8)})));
  after = before;
  after.brokers[1] = {"moved", 9092};
  EXPECT_FALSE(is_same_listing(before, after));
}

TEST(TopicDecisions, OnlyTheSameTopicIsFollowed) {
  const MirrorState mirror{id_of(7)};
  client::TopicMetadata denied = listed("orders");
  denied.error = protocol::ErrorCode::kTopicAuthorizationFailed;
  struct Case {
    const char* name;
    client::TopicMetadata theirs;
    std::optional<MirrorState> ours;
    std::string_view cause;
    TopicWork work;
  };
  const Case cases[] = {
      {"same", listed("orders"), mirror, "", TopicWork::kSettled},
      {"grown", listed("orders", 3), mirror, "", TopicWork::kUnsettled},
      {"source without ids", listed("orders", 2, 0), mirror, "", TopicWork::kSettled},
      {"copy without id", listed("orders"), MirrorState(), "", TopicWork::kSettled},
      {"promoted", listed("orders", 3), MirrorState{id_of(7), 2, MirrorPhase::kPromoted}, "", TopicWork::kNone},
      {"recreated", listed("orders", 2, 8), mirror, MirrorCause::kSourceRecreated, TopicWork::kNone},
      {"no mirror", listed("orders"), std::nullopt, MirrorCause::kNameConflict, TopicWork::kNone},
      {"denied", denied, mirror, MirrorCause::kNotAuthorized, TopicWork::kNone},
      {"being created", listed("orders", 0), mirror, MirrorCause::kSourceUnavailable, TopicWork::kNone},
      {"not listed", listed("other"), mirror, MirrorCause::kSourceUnavailable, TopicWork::kNone}};
  for (const Case& each : cases) {
    const SourceTopics source = listing({each.theirs});
    const TopicImage local = copy_with(each.ours);
    EXPECT_EQ(topic_identity_error(source, "orders", &local).cause, each.cause) << each.name;
    EXPECT_TRUE(topic_work(source, "orders", &local, true, false) == each.work) << each.name;
  }
}

TEST(TopicDecisions, TheControllerCreatesTopicsAndAFailedTurnIsRepeated) {
  const SourceTopics source = listing({listed("orders")});
  const TopicImage local = copy_with(MirrorState{id_of(7)});
  EXPECT_TRUE(topic_work(source, "orders", nullptr, true, false) == TopicWork::kUnsettled);
  EXPECT_TRUE(topic_work(source, "orders", nullptr, false, false) == TopicWork::kNone);
  EXPECT_TRUE(topic_work(source, "orders", &local, false, true) == TopicWork::kUnsettled);
}

TEST(TopicDecisions, TheSideWithFewerPartitionsIsBehind) {
  const TopicImage local = copy_with(MirrorState());
  EXPECT_EQ(partition_count_error(listed("orders", 1), local).cause, MirrorCause::kSourceUnavailable);
  EXPECT_EQ(partition_count_error(listed("orders", 2), local).cause, "");
  EXPECT_EQ(partition_count_error(listed("orders", 3), local).cause, MirrorCause::kLocalUnavailable);
}

TEST(TopicDecisions, ADeletionIsRememberedOnlyWithoutATopicId) {
  const MirrorError deleted = mirror_error(MirrorCause::kSourceDeleted, "");
  const TopicImage with_id = copy_with(MirrorState{id_of(7)});
  const TopicImage without_id = copy_with(MirrorState());
  EXPECT_TRUE(must_remember_deletion(deleted, &without_id));
  EXPECT_FALSE(must_remember_deletion(deleted, &with_id));
  EXPECT_FALSE(must_remember_deletion(deleted, nullptr));
  EXPECT_FALSE(must_remember_deletion(mirror_error(MirrorCause::kNotConfigured, ""), &without_id));
  EXPECT_EQ(topic_identity_error({.missing = {{"orders", deleted}}}, "orders", &with_id), deleted);
}

TEST(TopicDecisions, EveryTopicGetsItsTurnWhileTheListChanges) {
  std::vector<std::string> names(2 * kMirrorTopicsPerStep + 50);
  for (std::size_t i = 0; i < names.size(); ++i) names[i] = std::to_string(1000 + i);
  const std::set<std::string> all(names.begin(), names.end());
  std::string last;
  std::vector<std::string> chosen;
  for (std::size_t round = 1; round <= 3; ++round) {
    take_topic_turn(names, last, chosen);
    EXPECT_EQ(chosen.size(), round * kMirrorTopicsPerStep);
    std::erase(names, last);
  }
  EXPECT_EQ(std::set<std::string>(chosen.begin(), chosen.end()), all);
}

}  // namespace braid::broker::topic_decisions_test
