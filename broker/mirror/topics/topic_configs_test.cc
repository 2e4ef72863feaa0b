#include "broker/mirror/topics/topic_configs.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/metadata/config_rules.h"

namespace braid::broker::topic_configs_test {

const char* const kNoLimit = "9223372036854775807";

client::TopicConfig on_topic(const std::string& value) { return {value, true, false}; }
client::TopicConfig on_broker(const std::string& value) { return {value, false, false}; }
client::TopicConfig built_in(const std::string& value) { return {value, false, true}; }

LocalTopicConfigs broker_with(const OwnConfigs& settings = {}) {
  Config broker;
  for (const auto& [key, value] : settings) broker.set({key, value, ConfigOrigin::kFile, "test"});
  return {topic_config_defaults(broker)};
}

std::vector<std::string> differing_keys(const TopicConfigPlan& plan) {
  std::vector<std::string> keys(plan.differences.size());
  std::ranges::transform(plan.differences, keys.begin(), &TopicConfigDifference::key);
  return keys;
}

TEST(TopicConfigs, EqualDefaultsSetNothing) {
  const LocalTopicConfigs local = broker_with({{"log.retention.hours", "1"}});
  client::TopicConfigs source;
  for (const auto& [key, value] : local.defaults) source[key] = built_in(value);
  source["retention.ms"] = on_broker("3600000");
  source["min.cleanable.dirty.ratio"] = on_broker("0.50");
  const TopicConfigPlan plan = plan_topic_configs(source, local);
  EXPECT_EQ(plan.configs, OwnConfigs());
  EXPECT_EQ(differing_keys(plan), std::vector<std::string>());
}

TEST(TopicConfigs, EveryDefaultOfTheSourceIsKeptOrShown) {
  const LocalTopicConfigs local = broker_with();
  for (const ResourceKey& each : topic_keys()) {
    const std::string key(each.key.name);
    if (key.ends_with(".throttled.replicas")) continue;
    for (const char* const value : {"2", "0.25", "2000000", "true", "compact", "zstd", "LogAppendTime", "async"}) {
      const TopicConfigPlan plan = plan_topic_configs({{key, on_broker(value)}}, local);
      EXPECT_TRUE(plan.configs == (OwnConfigs{{key, value}}) || differing_keys(plan) == std::vector{key}) << key;
      EXPECT_FALSE(configs_objection(ConfigResource::kTopic, "orders", plan.configs, Config())) << key << "=" << value;
    }
  }
}

TEST(TopicConfigs, DefaultsThatDifferAreSetOnTheTopic) {
  const OwnConfigs values{{"max.compaction.lag.ms", "60000"},
                          {"min.insync.replicas", "2"},
                          {"compression.type", "zstd"},
                          {"segment.ms", "1000"},
                          {"message.timestamp.after.max.ms", "10"},
                          {"unclean.leader.election.enable", "true"}};
  client::TopicConfigs source;
  for (const auto& [key, value] : values) source[key] = on_broker(value);
  const TopicConfigPlan plan = plan_topic_configs(source, broker_with());
  EXPECT_EQ(plan.configs, values);
  EXPECT_TRUE(plan.differences.empty());
  EXPECT_EQ(
      plan_topic_configs({{"retention.bytes", built_in("-1")}}, broker_with({{"log.retention.bytes", "5"}})).configs,
      (OwnConfigs{{"retention.bytes", "-1"}}));
}

TEST(TopicConfigs, RemovedKeysGoAndLocalKeysStay) {
  LocalTopicConfigs local = broker_with();
  local.own = {{"segment.ms", "5"}, {"index.enable", "true"}, {"leader.replication.throttled.replicas", "*"}};
  const TopicConfigPlan plan = plan_topic_configs({{"segment.ms", built_in("604800000")},
                                                   {"retention.bytes", on_topic("-1")},
                                                   {"tag.header", on_topic("kind")},
                                                   {"leader.replication.throttled.replicas", on_topic("0:1")}},
                                                  local);
  EXPECT_EQ(plan.configs, (OwnConfigs{{"retention.bytes", "-1"},
                                      {"tag.header", "kind"},
                                      {"index.enable", "true"},
                                      {"leader.replication.throttled.replicas", "*"}}));
  EXPECT_TRUE(plan.differences.empty());
}

TEST(TopicConfigs, WhatCannotBeKeptIsADifference) {
  const TopicConfigPlan plan = plan_topic_configs({{"confluent.value.schema.validation", on_broker("true")},
                                                   {"flush.messages", built_in(kNoLimit)},
                                                   {"flush.mode", on_broker("async")},
                                                   {"message.downconversion.enable", built_in("true")},
                                                   {"remote.storage.enable", on_topic("true")},
                                                   {"secret", {std::nullopt, true, false}},
                                                   {"segment.bytes", on_topic("1000")}},
                                                  broker_with({{"log.flush.interval.messages", "1"}}));
  EXPECT_EQ(plan.configs, OwnConfigs());
  ASSERT_EQ(differing_keys(plan),
            (std::vector<std::string>{"confluent.value.schema.validation", "flush.messages", "flush.mode",
                                      "remote.storage.enable", "secret", "segment.bytes"}));
  EXPECT_EQ(plan.differences.back().source_value, "1000");
  EXPECT_EQ(plan.differences.back().local_value, "1073741824");
}

TEST(TopicConfigs, TooFewReplicasForTheMinimumAreADifference) {
  LocalTopicConfigs local = broker_with();
  const client::TopicConfigs source{{"min.insync.replicas", on_broker("2")}};
  local.replication_factor = 2;
  EXPECT_TRUE(plan_topic_configs(source, local).differences.empty());
  local.replication_factor = 1;
  const TopicConfigPlan plan = plan_topic_configs(source, local);
  EXPECT_EQ(plan.configs, (OwnConfigs{{"min.insync.replicas", "2"}}));
  EXPECT_EQ(differing_keys(plan), std::vector<std::string>{"min.insync.replicas"});
}

TEST(TopicConfigs, TheKeysOfOlderKafkaVersionsKeepTheirMeaning) {
  const std::string old = "message.timestamp.difference.max.ms";
  const std::string before = "message.timestamp.before.max.ms";
  const std::string after = "message.timestamp.after.max.ms";
  const std::pair<client::TopicConfigs, OwnConfigs> cases[] = {
      {{{old, built_in(kNoLimit)}}, {{after, kNoLimit}}},
      {{{old, on_broker("5")}}, {{before, "5"}, {after, "5"}}},
      {{{old, on_topic("5")}, {before, built_in(kNoLimit)}, {after, on_topic("7")}}, {{before, "5"}, {after, "7"}}},
      {{{"cleanup.policy", on_topic("compact, compact")}}, {{"cleanup.policy", "compact"}}},
  };
  for (const auto& [source, wanted] : cases) {
    const TopicConfigPlan plan = plan_topic_configs(source, broker_with());
    EXPECT_EQ(plan.configs, wanted);
    EXPECT_TRUE(plan.differences.empty());
  }
}

TEST(TopicConfigs, ATieredCopyHasItsOwnTieringKeys) {
  LocalTopicConfigs local = broker_with();
  local.own = {{"remote.storage.enable", "true"}, {"local.retention.ms", "5"}};
  for (const client::TopicConfig& theirs : {built_in("false"), on_topic("true")}) {
    const TopicConfigPlan plan =
        plan_topic_configs({{"remote.storage.enable", theirs}, {"local.retention.ms", built_in("-2")}}, local);
    EXPECT_EQ(differing_keys(plan), std::vector<std::string>());
    EXPECT_EQ(plan.configs, local.own);
  }
}

}  // namespace braid::broker::topic_configs_test
