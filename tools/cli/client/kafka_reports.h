#pragma once

#include <string>
#include <vector>

#include "broker/client/configs.h"
#include "tools/cli/client/session.h"

// What the scripts of Apache Kafka 4.4 print, for their stand-ins in the container image. Other scripts parse this
// text, so compat-tests/installation/kafka_output_test.py compares it with the originals. Where Kafka's order is that
// of a hash table, this one is sorted. Control characters are escaped.
namespace braid::broker {

struct KafkaReportOptions {
  std::vector<std::string> names;
  client::ConfigResourceType type = client::ConfigResourceType::kTopic;
  bool all = false;
};

/// `kafka-topics --describe`
Outcome<> report_kafka_topics(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-configs --describe`, of one resource. Without a name, it is the default of all brokers.
Outcome<> report_kafka_configs(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-consumer-groups --list`
Outcome<> report_kafka_group_names(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-consumer-groups --describe`
Outcome<> report_kafka_groups(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-broker-api-versions`
Outcome<> report_kafka_api_versions(ClientSession& session, const KafkaReportOptions& options);
/// `kafka-metadata-quorum describe --status`
Outcome<> report_kafka_quorum(ClientSession& session, const KafkaReportOptions& options);

}  // namespace braid::broker
