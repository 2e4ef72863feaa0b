#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/client/configs.h"
#include "tools/cli/client/reset_offsets.h"
#include "tools/cli/client/session.h"

// What the scripts of Apache Kafka 4.4 print, for their stand-ins in the container image. Other scripts parse this
// text, so compat-tests/installation/kafka_output_test.py compares it with the originals. Where Kafka's order is that
// of a hash table, this one is sorted. Control characters are escaped.
namespace braid::broker {

struct KafkaReportOptions {
  std::vector<std::string> names;
  client::ConfigResourceType type = client::ConfigResourceType::kTopic;
  bool all = false;

  // With any of the first four, only the partitions that meet one of them are printed.
  bool under_replicated = false;
  bool unavailable = false;
  bool under_min_isr = false;
  bool at_min_isr = false;
  bool with_overrides = false;  // only the first line of each topic that has settings
  bool by_id = false;           // Kafka then uses an API that lacks the eligible leader replicas

  bool selects_partitions() const { return under_replicated || unavailable || under_min_isr || at_min_isr; }
};

struct KafkaOffsetsOptions {
  /// A range of the partitions of the topics that match a regular expression.
  struct Rule {
    std::string topics;
    std::int32_t begin = 0;
    std::int32_t end = 0;
  };

  std::vector<Rule> rules;
  bool excludes_internal = false;
  std::int64_t timestamp = client::kLatest;
};

struct KafkaResetOptions {
  std::vector<std::string> groups;  // empty: all
  ResetOffsetsOptions reset;        // without the group
  bool keeps_committed = false;     // only the partitions without an offset get a new one
  std::string plan_path;            // if set, the new offsets come from this CSV file
  bool prints_csv = false;
};

Outcome<std::set<std::string>> list_kafka_consumer_groups(ClientSession& session);

/// `kafka-topics --describe`
Outcome<> report_kafka_topics(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-configs --describe`, of one resource. Without a name, it is the default of all brokers.
Outcome<> report_kafka_configs(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-consumer-groups --list`
Outcome<> report_kafka_group_names(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-consumer-groups --describe`
Outcome<> report_kafka_groups(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-consumer-groups --reset-offsets`
Outcome<> reset_kafka_offsets(ClientSession& session, const KafkaResetOptions& options);
/// `kafka-get-offsets`
Outcome<> report_kafka_offsets(ClientSession& session, const KafkaOffsetsOptions& options);
/// `kafka-broker-api-versions`
Outcome<> report_kafka_api_versions(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-metadata-quorum describe --status`
Outcome<> report_kafka_quorum(ClientSession& session, const KafkaReportOptions& options);

}  // namespace braid::broker
