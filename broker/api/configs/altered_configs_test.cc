// What is altered about brokers, groups, client metrics and loggers: what is described afterwards, what acts, what is
// refused. Topics are in 44_incremental_alter_configs_test.cc.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "broker/logging/log.h"
#include "broker/metadata/config_change.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/33_alter_configs.h"
#include "protocol/messages/44_incremental_alter_configs.h"
#include "protocol/messages/74_list_config_resources.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::altered_configs_test {
namespace {

using protocol::ErrorCode;
using protocol::IncrementalAlterConfigsRequest;

constexpr std::int8_t kSet = 0;
constexpr std::int8_t kDelete = 1;
constexpr std::int8_t kAppend = 2;

struct Alteration {
  ConfigResource type = ConfigResource::kBroker;
  std::string_view name = "1";
  std::string_view key = {};
  std::int8_t operation = kSet;
  std::optional<std::string_view> value = std::nullopt;
  bool validate_only = false;
};

ErrorCode alter(TestNode& node, const Alteration& given) {
  const IncrementalAlterConfigsRequest::AlterableConfig change{given.key, given.operation, given.value};
  const IncrementalAlterConfigsRequest::AlterConfigsResource resource{
      static_cast<std::int8_t>(given.type), given.name, {&change, 1}};
  IncrementalAlterConfigsRequest request;
  request.resources = {&resource, 1};
  request.validate_only = given.validate_only;
  return node.ask<protocol::IncrementalAlterConfigsResponse>(request, 1).responses[0].error_code;
}

ErrorCode set(TestNode& node, ConfigResource type, std::string_view name, std::string_view key,
              std::string_view value) {
  return alter(node, {.type = type, .name = name, .key = key, .value = value});
}

ErrorCode replace(TestNode& node, ConfigResource type, std::string_view name,
                  const std::vector<protocol::AlterConfigsRequest::AlterableConfig>& values) {
  const protocol::AlterConfigsRequest::AlterConfigsResource resource{static_cast<std::int8_t>(type), name, values};
  protocol::AlterConfigsRequest request;
  request.resources = {&resource, 1};
  return node.ask<protocol::AlterConfigsResponse>(request, 2).responses[0].error_code;
}

/// "key=value" and, strongest first, "source:key=value" of each place that gives it one; of one key, or of all.
std::vector<std::string> described(TestNode& node, ConfigResource type, std::string_view name,
                                   std::string_view key = {}) {
  const protocol::DescribeConfigsRequest::DescribeConfigsResource asked{static_cast<std::int8_t>(type), name,
                                                                        std::nullopt};
  protocol::DescribeConfigsRequest request;
  request.resources = {&asked, 1};
  request.include_synonyms = true;
  const auto response = node.ask<protocol::DescribeConfigsResponse>(request, 4);
  EXPECT_EQ(response.results[0].error_code, ErrorCode::kNone);
  std::vector<std::string> lines;
  for (const auto& entry : response.results[0].configs) {
    if (!key.empty() && entry.name != key) continue;
    std::string line = std::string(entry.name) + "=" + std::string(entry.value.value_or("null"));
    for (const auto& each : entry.synonyms)
      line += " " + std::to_string(each.source) + ":" + std::string(each.name) + "=" +
              std::string(each.value.value_or("null"));
    EXPECT_EQ(entry.config_source, entry.synonyms.empty() ? entry.config_source : entry.synonyms[0].source);
    lines.push_back(line);
  }
  return lines;
}

std::vector<std::string> listed(TestNode& node, ConfigResource type) {
  const auto number = static_cast<std::int8_t>(type);
  protocol::ListConfigResourcesRequest request;
  request.resource_types = {&number, 1};
  std::vector<std::string> names;
  for (const auto& each : node.ask<protocol::ListConfigResourcesResponse>(request, 1).config_resources)
    names.emplace_back(each.resource_name);
  return names;
}

using Lines = std::vector<std::string>;

// -- brokers

TEST(AlteredBroker, SaysMoreThanAllBrokersAndTheseMoreThanItsFile) {
  TestNode node(TestNode::Settings{{"message.max.bytes", "4000"}});
  EXPECT_EQ(set(node, ConfigResource::kBroker, "", "message.max.bytes", "5000"), ErrorCode::kNone);
  EXPECT_EQ(described(node, ConfigResource::kBroker, "1", "message.max.bytes"),
            (Lines{"message.max.bytes=5000 3:message.max.bytes=5000 4:message.max.bytes=4000 "
                   "5:message.max.bytes=1048588"}));
  EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "message.max.bytes", " 6000 "), ErrorCode::kNone);
  EXPECT_EQ(described(node, ConfigResource::kBroker, "1", "message.max.bytes"),
            (Lines{"message.max.bytes=6000 2:message.max.bytes=6000 3:message.max.bytes=5000 "
                   "4:message.max.bytes=4000 5:message.max.bytes=1048588"}));
  EXPECT_EQ(described(node, ConfigResource::kBroker, ""), (Lines{"message.max.bytes=5000 3:message.max.bytes=5000"}))
      << "of all brokers together, only what was altered for them";
  create_topic(node, "t");
  EXPECT_EQ(described(node, ConfigResource::kTopic, "t", "max.message.bytes"),
            (Lines{"max.message.bytes=6000 2:message.max.bytes=6000 3:message.max.bytes=5000 "
                   "4:message.max.bytes=4000 5:message.max.bytes=1048588"}));
}

TEST(AlteredBroker, StandsBeforeTheWeakerNamesOfATime) {
  TestNode node(TestNode::Settings{{"log.retention.hours", "24"}});
  EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "log.retention.ms", "0099"), ErrorCode::kNone);
  const std::string synonyms = "=99 2:log.retention.ms=0099 4:log.retention.hours=24 5:log.retention.hours=168";
  EXPECT_EQ(described(node, ConfigResource::kBroker, "1", "log.retention.ms"), (Lines{"log.retention.ms" + synonyms}));
  create_topic(node, "t");
  EXPECT_EQ(described(node, ConfigResource::kTopic, "t", "retention.ms"), (Lines{"retention.ms" + synonyms}));
}

TEST(AlteredBroker, ActsAtOnceWhereATopicDoesNotSayOtherwise) {
  TestNode node;
  create_topic(node, "plain", 2);
  create_topic(node, "other", 1, {{"retention.ms", "1"}});
  create_topic(node, "own", 1, {{"max.message.bytes", "70"}});
  const auto bytes_max = [&](std::string_view topic, std::int32_t partition) {
    return node.node().registry.find(topic_of(node, topic)->id, partition)->settings().rules.batch_bytes_max;
  };
  EXPECT_EQ(replace(node, ConfigResource::kBroker, "1", {{"message.max.bytes", "80"}, {"flush.mode", "async"}}),
            ErrorCode::kNone);
  EXPECT_EQ(bytes_max("plain", 0), 80U);
  EXPECT_EQ(bytes_max("plain", 1), 80U);
  EXPECT_EQ(bytes_max("other", 0), 80U);
  EXPECT_EQ(bytes_max("own", 0), 70U);
  EXPECT_EQ(topic_of(node, "own")->settings->durability, storage::Durability::kWritten);
  create_topic(node, "later");
  EXPECT_EQ(bytes_max("later", 0), 80U);

  EXPECT_EQ(replace(node, ConfigResource::kBroker, "1", {}), ErrorCode::kNone) << "what is not sent goes";
  EXPECT_EQ(bytes_max("plain", 1), 1'048'588U);
  EXPECT_EQ(bytes_max("later", 0), 1'048'588U);
  EXPECT_EQ(topic_of(node, "own")->settings->durability, storage::Durability::kSynced);
}

TEST(AlteredBroker, IsToldToWhoActsOnItselfOnlyWhenSomethingChanged) {
  TestNode node;
  std::vector<std::int64_t> told;
  node.node().configs.on_broker_altered([&](const Config& now) { told.push_back(now.integer("max.connections")); });
  EXPECT_EQ(set(node, ConfigResource::kBroker, "", "max.connections", "7"), ErrorCode::kNone);
  EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "max.connections", "x"), ErrorCode::kInvalidRequest);
  EXPECT_EQ(alter(node, {.key = "max.connections", .value = "8", .validate_only = true}), ErrorCode::kNone);
  EXPECT_EQ(set(node, ConfigResource::kGroup, "g", "consumer.session.timeout.ms", "50000"), ErrorCode::kNone);
  EXPECT_EQ(set(node, ConfigResource::kBroker, "", "max.connections", "7"), ErrorCode::kNone) << "as it is";
  EXPECT_EQ(told, (std::vector<std::int64_t>{7}));
}

TEST(AlteredBroker, AppliesValuesThatAreValidOnlyTogether) {
  for (const std::string_view broker : {"1", ""}) {
    TestNode node;
    ASSERT_EQ(set(node, ConfigResource::kBroker, broker, "max.connections.per.ip.overrides", "127.0.0.1:5"),
              ErrorCode::kNone);
    ASSERT_EQ(set(node, ConfigResource::kBroker, broker, "max.connections.per.ip", "0"), ErrorCode::kNone);
    EXPECT_TRUE(described(node, ConfigResource::kBroker, "1", "max.connections.per.ip")
                    .at(0)
                    .starts_with("max.connections.per.ip=0 "));
    EXPECT_EQ(alter(node, {.name = broker, .key = "max.connections.per.ip.overrides", .operation = kDelete}),
              ErrorCode::kInvalidRequest);
  }
}

TEST(AlteredBroker, RefusesOverridesThatLeaveNoAddressAConnection) {
  constexpr std::string_view kOverrides = "max.connections.per.ip.overrides";
  TestNode node;
  ASSERT_EQ(set(node, ConfigResource::kBroker, "", kOverrides, "127.0.0.1:5"), ErrorCode::kNone);
  ASSERT_EQ(set(node, ConfigResource::kBroker, "", "max.connections.per.ip", "0"), ErrorCode::kNone);
  for (const std::string_view broker : {"1", ""}) {
    EXPECT_EQ(set(node, ConfigResource::kBroker, broker, kOverrides, ""), ErrorCode::kInvalidRequest);
    EXPECT_EQ(set(node, ConfigResource::kBroker, broker, kOverrides, "127.0.0.1:0"), ErrorCode::kInvalidRequest);
    EXPECT_EQ(set(node, ConfigResource::kBroker, broker, kOverrides, "127.0.0.1:0,127.0.0.2:1"), ErrorCode::kNone);
  }
}

TEST(AlteredBroker, CanBeChangedBesideKeysThatOnlyAnotherReleaseAccepts) {
  const OwnConfigs stored{{"sasl.kerberos.service.name", "kafka"}, {"key.of.a.later.release", "1"}};
  const auto change = [&](std::string_view key) {
    return changed_configs({ConfigResource::kBroker, "1", {{key, ConfigOperation::kSet, "1000"}}}, stored, Config());
  };
  EXPECT_EQ(change("message.max.bytes").objection.error, ErrorCode::kNone);
  EXPECT_EQ(change("message.max.bytes").configs.size(), 3U);
  EXPECT_EQ(change("sasl.kerberos.service.name").objection.error, ErrorCode::kInvalidRequest);
}

constexpr std::array<std::string_view, 3> kRenewalTimes{"sasl.kerberos.min.time.before.relogin",
                                                        "sasl.kerberos.ticket.renew.jitter",
                                                        "sasl.kerberos.ticket.renew.window.factor"};

TEST(AlteredBroker, AcceptsTheTimesOfKerberosRenewalsAsKafkaDoes) {
  TestNode node;
  for (const std::string_view key : kRenewalTimes)
    EXPECT_EQ(set(node, ConfigResource::kBroker, "1", key, key.ends_with("relogin") ? "58000" : "0.5"),
              ErrorCode::kNone)
        << key;
}

TEST(AlteredBroker, TakesNothingThatNeedsANewStartAndNoClass) {
  TestNode node;
  const auto before = described(node, ConfigResource::kBroker, "1");
  std::size_t taken = 0;
  for (const ConfigKey& key : config_keys()) {
    const bool names_code = key.type == ConfigType::kClass || key.name.find("class") != std::string_view::npos ||
                            key.name == "metric.reporters" || key.name == "config.providers";
    for (const std::string_view broker : {"1", ""}) {
      const ErrorCode error = set(node, ConfigResource::kBroker, broker, key.name, key.default_value.value_or("x"));
      const bool needs_no_restart = key.effect == Effect::kNone || key.name == "cordoned.log.dirs" ||
                                    std::ranges::count(kRenewalTimes, key.name) == 1;
      const bool for_one = key.update_mode == UpdateMode::kPerBroker && needs_no_restart && !key.sensitive;
      const bool is_open = key.update_mode == UpdateMode::kClusterWide || (for_one && !broker.empty());
      if (!is_open || names_code) {
        EXPECT_EQ(error, ErrorCode::kInvalidRequest) << key.name;
      } else if (error == ErrorCode::kNone) {
        ++taken;
      }
      EXPECT_EQ(alter(node, {.name = broker, .key = key.name, .operation = kDelete}), ErrorCode::kNone) << key.name;
    }
  }
  EXPECT_GT(taken, 100U) << "of some sixty keys, by each name";
  EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "listeners", "PLAINTEXT://127.0.0.1:1"),
            ErrorCode::kInvalidRequest);
  EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "ssl.key.password", "x"), ErrorCode::kInvalidRequest);
  EXPECT_EQ(described(node, ConfigResource::kBroker, "1"), before);
}

// -- groups and client metrics

TEST(AlteredGroup, IsDescribedAndListedAsLongAsItSaysSomething) {
  TestNode node(TestNode::Settings{{"group.consumer.session.timeout.ms", "46000"}});
  const auto session = [&] {
    return described(node, ConfigResource::kGroup, "g", "consumer.session.timeout.ms").at(0);
  };
  const std::string of_broker = "4:group.consumer.session.timeout.ms=46000 5:group.consumer.session.timeout.ms=45000";
  EXPECT_EQ(session(), "consumer.session.timeout.ms=46000 " + of_broker) << "though nobody has heard of this group";
  EXPECT_EQ(listed(node, ConfigResource::kGroup), Lines{});
  EXPECT_EQ(set(node, ConfigResource::kGroup, "g", "consumer.session.timeout.ms", "50000"), ErrorCode::kNone);
  EXPECT_EQ(session(), "consumer.session.timeout.ms=50000 8:consumer.session.timeout.ms=50000 " + of_broker);
  EXPECT_EQ(listed(node, ConfigResource::kGroup), Lines{"g"});
  EXPECT_EQ(replace(node, ConfigResource::kGroup, "g", {}), ErrorCode::kNone);
  EXPECT_EQ(session(), "consumer.session.timeout.ms=46000 " + of_broker);
  EXPECT_EQ(listed(node, ConfigResource::kGroup), Lines{});
}

TEST(AlteredClientMetrics, AreDescribedAndListedAsLongAsTheySaySomething) {
  TestNode node;
  EXPECT_EQ(described(node, ConfigResource::kClientMetrics, "m"), (Lines{"interval.ms=300000", "match=", "metrics="}));
  EXPECT_EQ(set(node, ConfigResource::kClientMetrics, "m", "match", "client_id=*"), ErrorCode::kInvalidConfig);
  EXPECT_EQ(set(node, ConfigResource::kClientMetrics, "m", "match", "client_id=(?!test).*"), ErrorCode::kInvalidConfig)
      << "a pattern that cannot be evaluated is refused";
  EXPECT_EQ(set(node, ConfigResource::kClientMetrics, "m", "match", "client_id=a, client_source_port=9.*"),
            ErrorCode::kNone);
  EXPECT_EQ(alter(node, {.type = ConfigResource::kClientMetrics,
                         .name = "m",
                         .key = "metrics",
                         .operation = kAppend,
                         .value = "org.apache.kafka.producer."}),
            ErrorCode::kInvalidConfig)
      << "Kafka takes no list apart but those of topics and brokers";
  EXPECT_EQ(set(node, ConfigResource::kClientMetrics, "m", "metrics", "org.apache.kafka.producer."), ErrorCode::kNone);
  EXPECT_EQ(described(node, ConfigResource::kClientMetrics, "m", "metrics"),
            Lines{"metrics=org.apache.kafka.producer. 7:metrics=org.apache.kafka.producer."});
  EXPECT_EQ(listed(node, ConfigResource::kClientMetrics), Lines{"m"});
  for (const std::string_view key : {"match", "metrics"})
    EXPECT_EQ(alter(node, {.type = ConfigResource::kClientMetrics, .name = "m", .key = key, .operation = kDelete}),
              ErrorCode::kNone);
  EXPECT_EQ(listed(node, ConfigResource::kClientMetrics), Lines{});
}

struct ValueCase {
  const char* name;
  ConfigResource type;
  std::string_view resource;
  std::string_view key = {};
  std::string_view value;
  ErrorCode error;
};

constexpr ErrorCode kGood = ErrorCode::kNone;
constexpr ErrorCode kBadConfig = ErrorCode::kInvalidConfig;
constexpr ErrorCode kBadRequest = ErrorCode::kInvalidRequest;

const ValueCase kValues[] = {
    {"no_key_of_brokers", ConfigResource::kBroker, "1", "retention.ms", "5", kBadConfig},
    {"number_of_broker", ConfigResource::kBroker, "1", "log.retention.ms", "x", kBadRequest},
    {"range_of_broker", ConfigResource::kBroker, "", "message.max.bytes", "-1", kBadRequest},
    {"address_limits", ConfigResource::kBroker, "1", "max.connections.per.ip.overrides", "127.0.0.1:5", kGood},
    {"no_address_limits", ConfigResource::kBroker, "1", "max.connections.per.ip.overrides", "5", kBadRequest},
    {"no_connections", ConfigResource::kBroker, "1", "max.connections", "0", kBadRequest},
    {"for_one_listener", ConfigResource::kBroker, "1", "listener.name.plain.max.connections", "5", kBadConfig},
    {"another_broker", ConfigResource::kBroker, "2", "message.max.bytes", "5", kBadRequest},
    {"same_number_otherwise", ConfigResource::kBroker, "01", "message.max.bytes", "5", kBadRequest},
    {"no_group", ConfigResource::kGroup, "", "consumer.session.timeout.ms", "50000", kBadRequest},
    {"no_key_of_groups", ConfigResource::kGroup, "g", "retention.ms", "50000", kBadConfig},
    {"longest_session", ConfigResource::kGroup, "g", "consumer.session.timeout.ms", "60000", kGood},
    {"longer_session", ConfigResource::kGroup, "g", "consumer.session.timeout.ms", "60001", kBadConfig},
    {"shorter_session", ConfigResource::kGroup, "g", "share.session.timeout.ms", "44999", kBadConfig},
    {"own_range", ConfigResource::kGroup, "g", "share.partition.max.record.locks", "99", kBadConfig},
    {"standbys", ConfigResource::kGroup, "g", "streams.num.standby.replicas", "2", kGood},
    {"too_many_standbys", ConfigResource::kGroup, "g", "streams.num.standby.replicas", "3", kBadConfig},
    {"offsets_too_often", ConfigResource::kGroup, "g", "streams.task.offset.interval.ms", "14999", kBadConfig},
    {"from_an_hour_ago", ConfigResource::kGroup, "g", "share.auto.offset.reset", "by_duration:PT1H", kGood},
    {"from_days_ago", ConfigResource::kGroup, "g", "share.auto.offset.reset", "by_duration:P1DT2H3M4.5S", kGood},
    {"from_no_time_ago", ConfigResource::kGroup, "g", "share.auto.offset.reset", "by_duration:PT", kBadConfig},
    {"from_nowhere", ConfigResource::kGroup, "g", "share.auto.offset.reset", "none", kBadConfig},
    {"unknown_assignor", ConfigResource::kGroup, "g", "streams.assignor.name", "mine", kBadConfig},
    {"internal_dead_letters", ConfigResource::kGroup, "g", "errors.deadletterqueue.topic.name", "__x", kBadConfig},
    {"illegal_dead_letters", ConfigResource::kGroup, "g", "errors.deadletterqueue.topic.name", "dlq.a b", kBadConfig},
    {"backoff", ConfigResource::kGroup, "g", "share.redelivery.backoff.ms", "600000", kGood},
    {"backoff_above_its_maximum", ConfigResource::kGroup, "g", "share.redelivery.backoff.ms", "600001", kBadConfig},
    {"negative_backoff", ConfigResource::kGroup, "g", "share.redelivery.backoff.ms", "-1", kBadConfig},
    {"fractional_multiplier", ConfigResource::kGroup, "g", "share.redelivery.backoff.multiplier", "1.5", kGood},
    {"shrinking_backoff", ConfigResource::kGroup, "g", "share.redelivery.backoff.multiplier", "0.5", kBadConfig},
    {"multiplier_nan", ConfigResource::kGroup, "g", "share.redelivery.backoff.multiplier", "NaN", kBadConfig},
    {"dead_letters", ConfigResource::kGroup, "g", "errors.deadletterqueue.topic.name", "dlq.a", kGood},
    {"no_subscription", ConfigResource::kClientMetrics, "", "interval.ms", "1000", kBadRequest},
    {"no_key_of_metrics", ConfigResource::kClientMetrics, "m", "retention.ms", "1000", kBadRequest},
    {"often", ConfigResource::kClientMetrics, "m", "interval.ms", "100", kGood},
    {"interval_is_no_number", ConfigResource::kClientMetrics, "m", "interval.ms", "bbb", kBadConfig},
    {"too_often", ConfigResource::kClientMetrics, "m", "interval.ms", "99", kBadRequest},
    {"no_fact_of_clients", ConfigResource::kClientMetrics, "m", "match", "colour=red", kBadConfig},
    {"no_pattern", ConfigResource::kClientMetrics, "m", "match", "client_id", kBadConfig},
    {"logger", ConfigResource::kBrokerLogger, "1", "kafka.server", "INFO", kBadConfig},
    {"level", ConfigResource::kBrokerLogger, "1", "root", "loud", kBadConfig},
    {"logger_of_another", ConfigResource::kBrokerLogger, "2", "root", "INFO", kBadRequest},
    {"logger_of_all", ConfigResource::kBrokerLogger, "", "root", "INFO", kBadRequest},
};

class AlteredValue : public testing::TestWithParam<ValueCase> {};

TEST_P(AlteredValue, IsTakenOrRefusedAsByKafka) {
  TestNode node;
  const ValueCase& given = GetParam();
  EXPECT_EQ(set(node, given.type, given.resource, given.key, given.value), given.error);
  EXPECT_EQ(node.node().metadata.image()->resources.size(), given.error == ErrorCode::kNone ? 1U : 0U);
}

INSTANTIATE_TEST_SUITE_P(Values, AlteredValue, testing::ValuesIn(kValues),
                         [](const auto& given) { return given.param.name; });

TEST(AlteredGroup, NeedsASessionThatIsLongerThanItsHeartbeats) {
  TestNode node(TestNode::Settings{{"group.share.max.heartbeat.interval.ms", "50000"}});
  EXPECT_EQ(set(node, ConfigResource::kGroup, "g", "share.heartbeat.interval.ms", "45000"), ErrorCode::kInvalidConfig);
  EXPECT_EQ(set(node, ConfigResource::kGroup, "g", "share.heartbeat.interval.ms", "44999"), ErrorCode::kNone);
}

TEST(AlteredConfigs, AreInForceAgainAfterARestart) {
  storage::MemoryStore store;
  std::vector<Lines> before;
  const auto all = [](TestNode& node) {
    return std::vector<Lines>{
        described(node, ConfigResource::kBroker, "1"), described(node, ConfigResource::kBroker, ""),
        described(node, ConfigResource::kGroup, "g"), described(node, ConfigResource::kClientMetrics, "m"),
        described(node, ConfigResource::kTopic, "t")};
  };
  {
    TestNode node({}, &store);
    create_topic(node, "t");
    EXPECT_EQ(set(node, ConfigResource::kBroker, "", "message.max.bytes", "5000"), ErrorCode::kNone);
    EXPECT_EQ(set(node, ConfigResource::kBroker, "1", "compression.type", "zstd"), ErrorCode::kNone);
    EXPECT_EQ(set(node, ConfigResource::kGroup, "g", "consumer.session.timeout.ms", "50000"), ErrorCode::kNone);
    EXPECT_EQ(set(node, ConfigResource::kClientMetrics, "m", "interval.ms", "1000"), ErrorCode::kNone);
    before = all(node);
  }
  TestNode node({}, &store);
  EXPECT_EQ(all(node), before);
  const Partition& partition = *node.node().registry.find(topic_of(node, "t")->id, 0);
  EXPECT_EQ(partition.settings().rules.batch_bytes_max, 5000U);
  EXPECT_TRUE(partition.settings().recompression.has_value());
}

// -- loggers and features

TEST(AlteredLogger, ChangesWhatIsLogged) {
  TestNode node;
  const LogLevel before = log_level();
  EXPECT_EQ(set(node, ConfigResource::kBrokerLogger, "1", "root", "ERROR"), ErrorCode::kNone);
  EXPECT_FALSE(log_is_on(LogLevel::kWarning));
  EXPECT_EQ(described(node, ConfigResource::kBrokerLogger, "1"), Lines{"root=ERROR"});
  EXPECT_EQ(alter(node, {.type = ConfigResource::kBrokerLogger, .key = "root", .operation = kDelete}),
            ErrorCode::kInvalidRequest);
  EXPECT_EQ(replace(node, ConfigResource::kBrokerLogger, "1", {{"root", "INFO"}}), ErrorCode::kInvalidRequest);
  EXPECT_FALSE(log_is_on(LogLevel::kWarning));
  set_log_level(before);
}

}  // namespace
}  // namespace braid::broker::altered_configs_test
