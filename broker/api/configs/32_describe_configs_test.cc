// DescribeConfigs through dispatch: which keys are shown, with which value, source and flags.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>

#include "broker/config/config_key.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/32_describe_configs.h"

namespace braid::broker::describe_configs_test {
namespace {

using protocol::DescribeConfigsRequest;
using protocol::DescribeConfigsResponse;
using protocol::ErrorCode;
using Asked = DescribeConfigsRequest::DescribeConfigsResource;
using Told = DescribeConfigsResponse::DescribeConfigsResult;
using Entry = DescribeConfigsResponse::DescribeConfigsResourceResult;

constexpr std::int8_t kTopic = 2;
constexpr std::int8_t kBroker = 4;
constexpr std::int16_t kLatest = 4;

Asked all_of(std::int8_t type, std::string_view name) { return {type, name, std::nullopt}; }

Told describe(TestNode& node, const Asked& asked, std::int16_t version = kLatest) {
  DescribeConfigsRequest request;
  request.resources = {&asked, 1};
  request.include_synonyms = true;
  request.include_documentation = version >= 3;
  const auto response = node.ask<DescribeConfigsResponse>(request, version);
  EXPECT_EQ(response.results.size(), 1U);
  return response.results[0];
}

const Entry& entry_of(const Told& told, std::string_view name) {
  const auto found = std::ranges::find(told.configs, name, &Entry::name);
  protocol::check(found != told.configs.end(), "the key is shown");
  return *found;
}

/// "source:name=value" of each synonym.
std::string synonyms_of(const Entry& entry) {
  std::string text;
  for (const auto& each : entry.synonyms) {
    if (!text.empty()) text += ' ';
    text += std::to_string(each.source) + ":" + std::string(each.name) + "=" + std::string(each.value.value_or("null"));
  }
  return text;
}

TEST(DescribeConfigs, ShowsEveryKeyOfAnUntouchedTopicWithItsDefault) {
  TestNode node;
  create_topic(node, "t");
  const Told told = describe(node, all_of(kTopic, "t"));
  EXPECT_EQ(told.error_code, ErrorCode::kNone);
  EXPECT_EQ(told.error_message, "");
  std::size_t shown = 0;
  for (const ResourceKey& key : topic_keys()) {
    if (key.key.internal) continue;
    ++shown;
    const Entry& entry = entry_of(told, key.key.name);
    EXPECT_EQ(entry.value, key.key.default_value) << key.key.name;
    EXPECT_EQ(entry.config_source, 5) << key.key.name;
    EXPECT_FALSE(entry.read_only) << key.key.name;
    EXPECT_FALSE(entry.is_sensitive) << key.key.name;
  }
  EXPECT_EQ(told.configs.size(), shown);
  EXPECT_TRUE(std::ranges::is_sorted(told.configs, {}, &Entry::name));
}

TEST(DescribeConfigs, ListsSynonymsStrongestFirst) {
  TestNode node({{"log.roll.hours", "7"}, {"log.roll.ms", "99"}, {"log.retention.minutes", "5"}});
  create_topic(node, "t", 1, {{"segment.ms", " 9000 "}, {"cleanup.policy", "compact"}});
  create_topic(node, "plain");

  Told told = describe(node, all_of(kTopic, "t"));
  EXPECT_EQ(entry_of(told, "segment.ms").value, "9000") << "stored without the blanks";
  EXPECT_EQ(entry_of(told, "segment.ms").config_source, 1);
  EXPECT_EQ(synonyms_of(entry_of(told, "segment.ms")),
            "1:segment.ms=9000 4:log.roll.ms=99 4:log.roll.hours=7 5:log.roll.hours=168");
  EXPECT_EQ(synonyms_of(entry_of(told, "cleanup.policy")), "1:cleanup.policy=compact 5:log.cleanup.policy=delete");
  EXPECT_EQ(synonyms_of(entry_of(told, "tag.header")), "");

  told = describe(node, all_of(kTopic, "plain"));
  EXPECT_EQ(entry_of(told, "segment.ms").value, "99");
  EXPECT_EQ(entry_of(told, "segment.ms").config_source, 4);
  EXPECT_EQ(entry_of(told, "retention.ms").value, "300000") << "minutes, in the topic's unit";
}

// All that follows is what Apache Kafka 4.4 answered with these settings.
TEST(DescribeConfigs, BeginsTheNamesOfATimeWithTheKeyItselfAndTellsNoneWhereOnlyWeakerOnesAreGiven) {
  TestNode node({{"log.retention.minutes", "-5"},
                 {"log.retention.hours", "24"},
                 {"log.roll.ms", "099"},
                 {"log.roll.hours", "7"},
                 {"log.flush.scheduler.interval.ms", "05"}});
  create_topic(node, "t");
  struct Case {
    std::int8_t type;
    std::string_view key;
    std::string_view value;
    int source;
    std::string_view synonyms;
  };
  constexpr std::string_view kHours = "4:log.retention.hours=24 5:log.retention.hours=168";
  constexpr std::string_view kRoll = "4:log.roll.ms=099 4:log.roll.hours=7 5:log.roll.hours=168";
  const std::string minutes = "4:log.retention.minutes=-5 " + std::string(kHours);
  const std::array<Case, 12> cases = {{
      {kBroker, "log.retention.ms", "null", 5, ""},
      {kBroker, "log.retention.minutes", "-5", 4, minutes},
      {kBroker, "log.retention.hours", "24", 4, kHours},
      {kBroker, "log.roll.ms", "99", 4, kRoll},
      {kBroker, "log.roll.hours", "7", 4, "4:log.roll.hours=7 5:log.roll.hours=168"},
      {kBroker, "log.roll.jitter.ms", "null", 5, ""},
      {kBroker, "log.roll.jitter.hours", "0", 5, "5:log.roll.jitter.hours=0"},
      {kBroker, "log.flush.interval.ms", "null", 5, ""},
      {kTopic, "retention.ms", "-1", 5, ""},
      {kTopic, "segment.ms", "99", 4, kRoll},
      {kTopic, "segment.jitter.ms", "0", 5, ""},
      {kTopic, "flush.ms", "5", 5, ""},
  }};
  for (const Case& each : cases) {
    const Told told = describe(node, all_of(each.type, each.type == kTopic ? "t" : "1"));
    const Entry& entry = entry_of(told, each.key);
    EXPECT_EQ(entry.value.value_or("null"), each.value) << each.key;
    EXPECT_EQ(entry.config_source, each.source) << each.key;
    EXPECT_EQ(synonyms_of(entry), each.synonyms) << each.key;
  }
}

TEST(DescribeConfigs, ShowsValuesAsTheyWereReadAndABrokersSynonymsAsTheyWereTyped) {
  TestNode node({{"log.cleanup.policy", "delete, compact"}, {"log.preallocate", "TRUE"}});
  create_topic(
      node, "t", 1,
      {{"cleanup.policy", "compact , delete"}, {"min.cleanable.dirty.ratio", "0.50"}, {"retention.ms", "007"}});
  const Told topic = describe(node, all_of(kTopic, "t"));
  EXPECT_EQ(entry_of(topic, "cleanup.policy").value, "compact,delete");
  EXPECT_EQ(synonyms_of(entry_of(topic, "cleanup.policy")),
            "1:cleanup.policy=compact,delete 4:log.cleanup.policy=delete, compact 5:log.cleanup.policy=delete");
  EXPECT_EQ(entry_of(topic, "min.cleanable.dirty.ratio").value, "0.5");
  EXPECT_EQ(entry_of(topic, "retention.ms").value, "7");
  EXPECT_EQ(entry_of(topic, "preallocate").value, "true");
  const Told broker = describe(node, all_of(kBroker, "1"));
  EXPECT_EQ(entry_of(broker, "log.cleanup.policy").value, "delete,compact");
  EXPECT_EQ(synonyms_of(entry_of(broker, "log.preallocate")), "4:log.preallocate=TRUE 5:log.preallocate=false");
}

TEST(DescribeConfigs, ShowsOnlyTheKeysThatAreNamedAndExist) {
  TestNode node;
  create_topic(node, "t");
  const std::array<std::string_view, 3> keys = {"retention.ms", "no.such.key", "segment.bytes"};
  const Told told = describe(node, {kTopic, "t", keys});
  EXPECT_EQ(told.error_code, ErrorCode::kNone);
  ASSERT_EQ(told.configs.size(), 2U);
  EXPECT_EQ(told.configs[0].name, "retention.ms");
  EXPECT_EQ(told.configs[1].name, "segment.bytes");
  EXPECT_EQ(describe(node, {kTopic, "t", std::span<const std::string_view>{}}).configs.size(),
            describe(node, all_of(kTopic, "t")).configs.size())
      << "as Kafka: whoever names none is told all";
}

TEST(DescribeConfigs, HasTypesAndDocumentationFromVersion3) {
  TestNode node;
  create_topic(node, "t");
  for (std::int16_t version = 1; version <= kLatest; ++version) {
    const Told told = describe(node, all_of(kTopic, "t"), version);
    const Entry& entry = entry_of(told, "retention.ms");
    EXPECT_EQ(entry.value, "604800000") << version;
    EXPECT_EQ(synonyms_of(entry_of(told, "retention.bytes")), "5:log.retention.bytes=-1") << version;
    EXPECT_EQ(entry.config_type, version >= 3 ? 5 : 0) << version;
    if (version >= 3) {
      for (const Entry& each : told.configs) EXPECT_GT(each.documentation->size(), 20U) << each.name;
    }
  }
  const std::array<std::pair<std::string_view, int>, 6> types = {{{"preallocate", 1},
                                                                  {"compression.type", 2},
                                                                  {"segment.bytes", 3},
                                                                  {"retention.bytes", 5},
                                                                  {"min.cleanable.dirty.ratio", 6},
                                                                  {"cleanup.policy", 7}}};
  const Told told = describe(node, all_of(kTopic, "t"));
  for (const auto& [key, type] : types) EXPECT_EQ(entry_of(told, key).config_type, type) << key;
}

TEST(DescribeConfigs, LeavesOutSynonymsAndDocumentationThatAreNotAskedFor) {
  TestNode node;
  create_topic(node, "t");
  const Asked asked = all_of(kTopic, "t");
  DescribeConfigsRequest request;
  request.resources = {&asked, 1};
  const auto response = node.ask<DescribeConfigsResponse>(request, kLatest);
  for (const Entry& entry : response.results[0].configs) {
    EXPECT_TRUE(entry.synonyms.empty()) << entry.name;
    EXPECT_FALSE(entry.documentation) << entry.name;
  }
}

// Rebalancing tools remove a throttle and then wait for its key to disappear.
TEST(DescribeConfigs, ShowsAThrottleRateOnlyWhileItIsSet) {
  TestNode node({{"leader.replication.throttled.rate", "1000"}, {"num.partitions", "2"}});
  const Told told = describe(node, all_of(kBroker, "1"));
  EXPECT_EQ(entry_of(told, "leader.replication.throttled.rate").value, "1000");
  for (const Entry& entry : told.configs) {
    EXPECT_NE(entry.name, "follower.replication.throttled.rate");
    EXPECT_NE(entry.name, "replica.alter.log.dirs.io.max.bytes.per.second");
  }
}

TEST(DescribeConfigs, ShowsEveryKeyOfTheBrokerAndNoSecret) {
  TestNode node({{"ssl.key.password", "s3cret"},
                 {"log.cleanup.policy", "compact"},
                 {"listener.name.external.ssl.keystore.password", "s3cret"}});
  const Told told = describe(node, all_of(kBroker, "1"));
  EXPECT_EQ(told.error_code, ErrorCode::kNone);
  for (const ConfigKey& key : config_keys()) {
    if (key.internal) continue;
    const Entry& entry = entry_of(told, key.name);
    EXPECT_EQ(entry.read_only, !can_be_altered(key, AlteredFor::kOneBroker)) << key.name;
    EXPECT_EQ(entry.is_sensitive, key.sensitive) << key.name;
    if (key.sensitive) {
      EXPECT_FALSE(entry.value) << key.name;
    }
    EXPECT_TRUE(entry.documentation->find("Values: ") != std::string_view::npos) << key.name;
  }
  EXPECT_EQ(entry_of(told, "log.cleanup.policy").value, "compact");
  EXPECT_EQ(entry_of(told, "log.cleanup.policy").config_source, 4);
  EXPECT_EQ(synonyms_of(entry_of(told, "log.cleanup.policy")),
            "4:log.cleanup.policy=compact 5:log.cleanup.policy=delete");
  EXPECT_EQ(synonyms_of(entry_of(told, "ssl.key.password")), "4:ssl.key.password=null");
  EXPECT_EQ(entry_of(told, "background.threads").value, "10");
  EXPECT_FALSE(entry_of(told, "background.threads").read_only);
  EXPECT_TRUE(entry_of(told, "listener.name.external.ssl.keystore.password").is_sensitive);
  EXPECT_FALSE(entry_of(told, "listener.name.external.ssl.keystore.password").value);
  EXPECT_TRUE(std::ranges::is_sorted(told.configs, {}, &Entry::name));
}

TEST(DescribeConfigs, ShowsNothingForAllBrokersAsNothingIsSetForThemWhileTheyRun) {
  TestNode node(std::vector<std::pair<std::string, std::string>>{{"log.cleanup.policy", "compact"}});
  const Told told = describe(node, all_of(kBroker, ""));
  EXPECT_EQ(told.error_code, ErrorCode::kNone);
  EXPECT_TRUE(told.configs.empty());
}

struct ResourceCase {
  const char* name;
  std::int8_t type;
  std::string_view resource;
  ErrorCode error;
};

class DescribedResource : public testing::TestWithParam<ResourceCase> {};

TEST_P(DescribedResource, ThatCanNotBeDescribedHasItsOwnError) {
  TestNode node;
  create_topic(node, "t");
  const std::array<Asked, 2> asked = {all_of(GetParam().type, GetParam().resource), all_of(kTopic, "t")};
  DescribeConfigsRequest request;
  request.resources = asked;
  const auto response = node.ask<DescribeConfigsResponse>(request, kLatest);
  ASSERT_EQ(response.results.size(), 2U);
  EXPECT_EQ(response.results[0].error_code, GetParam().error);
  EXPECT_FALSE(response.results[0].error_message->empty());
  EXPECT_EQ(response.results[0].resource_type, GetParam().type);
  EXPECT_EQ(response.results[0].resource_name, GetParam().resource);
  EXPECT_TRUE(response.results[0].configs.empty());
  EXPECT_EQ(response.results[1].error_code, ErrorCode::kNone) << "one bad resource does not stop the others";
  EXPECT_FALSE(response.results[1].configs.empty());
}

INSTANTIATE_TEST_SUITE_P(Resources, DescribedResource,
                         testing::Values(ResourceCase{"unknown_topic", kTopic, "gone",
                                                      ErrorCode::kUnknownTopicOrPartition},
                                         ResourceCase{"bad_topic", kTopic, "a/b", ErrorCode::kInvalidTopicException},
                                         ResourceCase{"no_topic", kTopic, "", ErrorCode::kInvalidTopicException},
                                         ResourceCase{"another_broker", kBroker, "2", ErrorCode::kInvalidRequest},
                                         ResourceCase{"no_broker_id", kBroker, "one", ErrorCode::kInvalidRequest},
                                         ResourceCase{"logger_of_another", 8, "2", ErrorCode::kInvalidRequest},
                                         ResourceCase{"no_client_metrics", 16, "", ErrorCode::kInvalidRequest},
                                         ResourceCase{"no_group", 32, "", ErrorCode::kInvalidRequest},
                                         ResourceCase{"unknown_type", 0, "x", ErrorCode::kInvalidRequest},
                                         ResourceCase{"type_of_no_kind", -7, "x", ErrorCode::kInvalidRequest}),
                         [](const auto& given) { return given.param.name; });

}  // namespace
}  // namespace braid::broker::describe_configs_test
