// Every ordered pair of kinds through every writer. The expectations are independent of the validator's tables.
#include "broker/metadata/topics/topic_validation.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/mirror_records.h"
#include "broker/mirror/topics/config_update.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/admin/restore_plan.h"

namespace braid::broker::topic_validation_test {
namespace {

using protocol::ErrorCode;
using Kind = std::string;

const std::vector<Kind> kKinds{"compacted", "tiered", "mirror", "schedule", "view", "internal"};

bool can_combine(const Kind& one, const Kind& other) {
  const std::set<std::set<Kind>> allowed{{"compacted", "mirror"}, {"compacted", "internal"}, {"tiered", "mirror"}};
  return one == other || allowed.contains({one, other});
}

ErrorCode accepted_if(bool is_valid) { return is_valid ? ErrorCode::kNone : ErrorCode::kInvalidConfig; }

NewTopic topic_with(const std::vector<Kind>& kinds) {
  NewTopic topic{"t", 1, 1, {}};
  for (const Kind& kind : kinds) {
    if (kind == "compacted") topic.configs.emplace("cleanup.policy", "compact");
    if (kind == "tiered") topic.configs.emplace("remote.storage.enable", "true");
    if (kind == "mirror") topic.mirror = std::make_shared<const MirrorState>(MirrorState{{}, 1});
    if (kind == "schedule") topic.configs.emplace("schedule.target", "base");
    if (kind == "view") topic.configs.insert({{"view.source", "base"}, {"view.tags", "a"}});
    if (kind == "internal") topic.name = "__share_group_state";
  }
  return topic;
}

MetadataDecision records_of(const protocol::Uuid& id, const NewTopic& topic) {
  MetadataDecision records = records_of_topic(id, topic.name, topic.partition_count, topic.configs);
  if (topic.mirror != nullptr) append_mirror_records(id, *topic.mirror, records);
  return records;
}

template <class Value>
boost::asio::awaitable<void> keep_result(boost::asio::awaitable<Value> operation, std::optional<Value>& result) {
  result = co_await std::move(operation);
}

class TopicWriters : public testing::Test {
 protected:
  TopicWriters() { create_topic(tiered.node(), "base", 1, {{"tag.header", "tag"}}); }

  Node& node() { return tiered.node().node(); }
  MetadataImage::TopicPointer find(const std::string& name) { return node().metadata.image()->by_name.find(name); }

  template <class Value>
  Value run(boost::asio::awaitable<Value> operation) {
    std::optional<Value> result;
    spawn(node().lane.loop(), keep_result(std::move(operation), result));
    tiered.node().run_until([&] { return result.has_value(); });
    return *result;
  }

  ErrorCode create(const NewTopic& topic) {
    const ErrorCode previewed = node().topics.preview(topic).error;
    EXPECT_EQ(run(node().topics.create(topic)).error, previewed);
    EXPECT_EQ(find(topic.name) != nullptr, previewed == ErrorCode::kNone);
    return previewed;
  }

  ErrorCode alter(ConfigResource type, const std::string& name, const OwnConfigs& configs, bool replaces = false) {
    ConfigWish wish{type, name, {}, replaces};
    for (const auto& [key, value] : configs) wish.changes.push_back({key, ConfigOperation::kSet, value});
    const ErrorCode previewed = node().configs.preview(wish).error;
    EXPECT_EQ(run(node().configs.alter(wish)).error, previewed);
    return previewed;
  }

  /// A writer that does not call the validator.
  ErrorCode commit(const MetadataDecision& records) {
    const auto committed = run(node().metadata.commit([&] { return records; }));
    return committed.has_value() ? ErrorCode::kNone : commit_error_code(committed.error());
  }

  /// Stores a value without validation, as an earlier release could.
  void store(ConfigResource type, const std::string& name, const std::string& key, const std::string& value) {
    ASSERT_TRUE(node().metadata.applied().append({record_of_config(type, name, key, value)}).has_value());
  }

  void for_each_kind(const std::function<void(const Kind&)>& test) {
    for (const Kind& kind : kKinds) {
      SCOPED_TRACE(kind);
      test(kind);
      for (const char* const name : {"dependent", "t", "__share_group_state"}) {
        const auto topic = find(name);
        ASSERT_TRUE(topic == nullptr || run(node().topics.remove(topic->id)).ok());
      }
    }
  }

  void for_each_pair(const std::function<void(const Kind&, const Kind&)>& test) {
    for_each_kind([&](const Kind& first) { for_each_kind([&](const Kind& second) { test(first, second); }); });
  }

  void expect_alterations(bool replaces) {
    for_each_pair([&](const Kind& first, const Kind& second) {
      if (second == "mirror" || second == "internal") return;  // no key asks for them
      const NewTopic before = topic_with({first});
      const NewTopic after = topic_with({first, second});
      ASSERT_EQ(create(before), ErrorCode::kNone);
      const bool is_valid = can_combine(first, second) && !(first == "mirror" && second == "compacted");
      EXPECT_EQ(
          alter(ConfigResource::kTopic, before.name, replaces ? after.configs : topic_with({second}).configs, replaces),
          accepted_if(is_valid));
      EXPECT_EQ(find(before.name)->configs, (is_valid ? after : before).configs);
    });
  }

  /// One turn of the mirror for the topic "t". Returns the cause of its error.
  std::string follow(const OwnConfigs& configs, bool set_on_topic = true) {
    client::TopicConfigs source;
    for (const auto& [key, value] : configs) source[key] = {value, set_on_topic};
    const MirrorConfigUpdate update = decide_config_update(*node().metadata.image(), *find("t"), source);
    EXPECT_EQ(commit(records_of_config_change(ConfigResource::kTopic, "t", find("t")->configs, update.plan.configs)),
              ErrorCode::kNone);
    return update.error.cause;
  }

  bool expires_after_promotion() {
    const auto cleaning = derive_topic_settings(find("t")->configs, *node().metadata.image()->broker)->cleaning;
    return cleaning.retention.ms >= 0 || cleaning.retention.bytes >= 0;
  }

  TieredNode tiered;
};

// CreateTopics, auto-creation, the coordinators and the mirror all call Topics::create().
TEST_F(TopicWriters, CreationAcceptsOnlyValidPairs) {
  for_each_pair([&](const Kind& first, const Kind& second) {
    EXPECT_EQ(create(topic_with({first, second})), accepted_if(can_combine(first, second)));
  });
}

TEST_F(TopicWriters, AlterConfigsAcceptsOnlyValidPairs) { expect_alterations(true); }

TEST_F(TopicWriters, IncrementalAlterConfigsAcceptsOnlyValidPairs) { expect_alterations(false); }

TEST_F(TopicWriters, AWriterThatSkipsValidationCannotCommitAnInvalidPair) {
  std::uint64_t count = 0;
  for_each_pair([&](const Kind& first, const Kind& second) {
    const NewTopic topic = topic_with({first, second});
    EXPECT_EQ(commit(records_of(protocol::uuid_from_halves(7, ++count), topic)),
              accepted_if(can_combine(first, second)));
    EXPECT_EQ(find(topic.name) != nullptr, can_combine(first, second));
  });
  for_each_pair([&](const Kind& first, const Kind& second) {
    if (second == "internal") return;  // a topic cannot be renamed
    const NewTopic after = topic_with({first, second});
    ASSERT_EQ(create(topic_with({first})), ErrorCode::kNone);
    EXPECT_EQ(commit(records_of(find(after.name)->id, after)), accepted_if(can_combine(first, second)));
  });
}

TEST_F(TopicWriters, ARestoreAcceptsOnlyValidPairs) {
  for_each_pair([&](const Kind& saved_kind, const Kind& option) {
    if (saved_kind == "mirror" || option == "mirror" || option == "internal") return;  // no key asks for them
    const NewTopic original = topic_with({saved_kind});
    const Catalog catalog;
    const SavedTopic saved{.name = original.name, .configs = original.configs};
    const RemoteRequest request{.configs = topic_with({option}).configs};
    std::vector<std::string> warnings;
    EXPECT_EQ(create(plan_restored_topic({&catalog, &saved}, request, *node().metadata.image(), warnings)),
              accepted_if(can_combine(saved_kind, "tiered") && can_combine(option, "tiered")));
  });
}

TEST_F(TopicWriters, ADefaultOfCompactionConflictsOnlyWithTieringInEitherOrder) {
  const OwnConfigs compact{{"log.cleanup.policy", "compact"}};
  for (const std::string& broker : {std::string(), std::to_string(node().metadata.image()->node_id)}) {
    for_each_kind([&](const Kind& kind) {
      ASSERT_EQ(create(topic_with({kind})), ErrorCode::kNone);
      EXPECT_EQ(alter(ConfigResource::kBroker, broker, compact), accepted_if(kind != "tiered"));
      EXPECT_EQ(commit(records_of_config_change(ConfigResource::kBroker, broker, {}, compact)),
                accepted_if(kind != "tiered"));
      ASSERT_EQ(alter(ConfigResource::kBroker, broker, {}, true), ErrorCode::kNone);
    });
    ASSERT_EQ(alter(ConfigResource::kBroker, broker, compact), ErrorCode::kNone);
    for_each_kind([&](const Kind& kind) { EXPECT_EQ(create(topic_with({kind})), accepted_if(kind != "tiered")); });
    ASSERT_EQ(alter(ConfigResource::kBroker, broker, {}, true), ErrorCode::kNone);
  }
}

TEST_F(TopicWriters, ADefaultIsRefusedOnlyWhileATopicInheritsIt) {
  ASSERT_EQ(create(topic_with({"tiered"})), ErrorCode::kNone);
  ASSERT_TRUE(tiered.alter({{"local.retention.ms", "9000"}}).ok());
  EXPECT_EQ(alter(ConfigResource::kBroker, "", {{"log.retention.ms", "8000"}}), ErrorCode::kInvalidConfig);
  ASSERT_TRUE(tiered.alter({{"retention.ms", "9000"}, {"cleanup.policy", "delete"}}).ok());
  EXPECT_EQ(alter(ConfigResource::kBroker, "", {{"log.retention.ms", "8000"}, {"log.cleanup.policy", "compact"}}),
            ErrorCode::kNone);
}

TEST_F(TopicWriters, OnlyTopicsThatDecideTheirOwnPartitionCountGrow) {
  for_each_pair([&](const Kind& first, const Kind& second) {
    if (!can_combine(first, second)) return;
    const NewTopic topic = topic_with({first, second});
    ASSERT_EQ(create(topic), ErrorCode::kNone);
    const bool grows = first == second && (first == "compacted" || first == "tiered");
    EXPECT_EQ(run(node().topics.grow(topic.name, 2)).error, grows ? ErrorCode::kNone : ErrorCode::kInvalidPartitions);
    EXPECT_EQ(commit({record_of_partition_count(*find(topic.name), 3)}), accepted_if(grows));
  });
  ASSERT_EQ(create(topic_with({"view"})), ErrorCode::kNone);
  EXPECT_TRUE(run(node().topics.grow("base", 2)).ok());
  EXPECT_EQ(find("t")->partition_count, 2);
}

TEST_F(TopicWriters, SourcesAndTargetsNeedASuitableKindAndCannotBeDeleted) {
  for (const bool is_view : {true, false}) {
    for_each_kind([&](const Kind& kind) {
      NewTopic topic = topic_with({kind});
      if (kind != "view") topic.configs.emplace("tag.header", "tag");
      ASSERT_EQ(create(topic), ErrorCode::kNone);
      const OwnConfigs configs = is_view ? OwnConfigs{{"view.source", topic.name}, {"view.tags", "a"}}
                                         : OwnConfigs{{"schedule.target", topic.name}};
      const bool is_valid = is_view ? kind != "view" : kind == "compacted" || kind == "tiered";
      EXPECT_EQ(create({"dependent", 1, 1, configs}), accepted_if(is_valid));
      EXPECT_EQ(commit({record_of_removal(find(topic.name)->id)}), accepted_if(!is_valid));
    });
  }
}

TEST_F(TopicWriters, AMirrorAppliesAllOfAChangeOrStopsItsRetention) {
  for_each_pair([&](const Kind& local, const Kind& theirs) {
    if (!can_combine(local, "mirror")) return;
    ASSERT_EQ(create(topic_with({"mirror", local})), ErrorCode::kNone);
    OwnConfigs source = topic_with({theirs}).configs;
    source.insert({{"retention.ms", "8000"}, {"segment.ms", "9000"}});
    const bool is_refused = theirs == "view" || theirs == "schedule" || (theirs == "compacted" && local == "tiered");
    EXPECT_EQ(follow(source), is_refused ? "config_refused" : "");
    EXPECT_EQ(find("t")->configs.contains("segment.ms"), !is_refused);
    EXPECT_EQ(expires_after_promotion(), !is_refused && theirs != "compacted");
  });
}

TEST_F(TopicWriters, AMirrorWithoutUploadsDoesNotKeepAShorterRetentionThanTheSource) {
  ASSERT_EQ(create(topic_with({"mirror", "tiered"})), ErrorCode::kNone);
  ASSERT_EQ(follow({{"retention.ms", "8000"}}), "");
  ASSERT_TRUE(tiered.alter({{"remote.log.copy.disable", "true"}, {"local.retention.ms", "8000"}}).ok());
  EXPECT_EQ(follow({{"retention.ms", "9000"}}), "config_refused");
  EXPECT_FALSE(expires_after_promotion());
}

TEST_F(TopicWriters, ATieredMirrorDoesNotRelyOnADefaultOfCompaction) {
  ASSERT_EQ(create(topic_with({"mirror", "tiered"})), ErrorCode::kNone);
  store(ConfigResource::kBroker, "", "log.cleanup.policy", "compact");
  EXPECT_EQ(follow({{"cleanup.policy", "compact"}}, false), "config_refused");
  EXPECT_FALSE(expires_after_promotion());
}

TEST_F(TopicWriters, AMirrorDoesNotCopyRetentionWithoutThePolicy) {
  ASSERT_EQ(create(topic_with({"mirror"})), ErrorCode::kNone);
  EXPECT_EQ(follow({{"cleanup.policy", "compact,archive"}, {"retention.ms", "8000"}}), "");
  EXPECT_FALSE(expires_after_promotion());
}

TEST_F(TopicWriters, AStoredTieredAndCompactedTopicKeepsItsRecordsAndCanBeRepaired) {
  tiered.create();
  tiered.append(3);
  ASSERT_TRUE(tiered.uploads_all());
  store(ConfigResource::kTopic, "t", "cleanup.policy", "compact");
  ASSERT_TRUE(tiered.alter({{"retention.ms", "1"}, {"retention.bytes", "1"}}).ok());
  tiered.restart();
  tiered.idle();
  EXPECT_EQ(tiered.remote().start, storage::Offset{0});
  EXPECT_EQ(tiered.partition().view().start, storage::Offset{0});
  EXPECT_FALSE(find("t")->settings->cleaning.compacts);

  EXPECT_EQ(alter(ConfigResource::kBroker, "", {{"log.cleanup.policy", "compact"}}), ErrorCode::kNone);
  EXPECT_EQ(commit({record_of_config(ConfigResource::kTopic, "t", "cleanup.policy", {})}), ErrorCode::kInvalidConfig);
  EXPECT_TRUE(tiered.alter({{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}}).ok());
  EXPECT_FALSE(tiered.alter({{"cleanup.policy", "compact"}}).ok());

  store(ConfigResource::kTopic, "t", "cleanup.policy", "compact");
  EXPECT_TRUE(tiered.alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}).ok());
  EXPECT_TRUE(find("t")->settings->cleaning.compacts);
}

}  // namespace
}  // namespace braid::broker::topic_validation_test
