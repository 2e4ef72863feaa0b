#include "tools/cli/kafka_script_command.h"

#include <CLI/CLI.hpp>

#include "tools/cli/client/kafka_reports.h"
#include "tools/cli/client_subcommands.h"

namespace braid::broker {
namespace {

void describe_kafka_report(CLI::App& command, KafkaReportOptions& options) {
  add_words(command, "NAME", "the topics, groups or broker", take_string(options.names));
  command.add_flag("--all", options.all, "all groups, or all keys");
  command.add_flag_callback(
      "--of-broker", [&options] { options.type = client::ConfigResourceType::kBroker; }, "the keys of a broker");
}

}  // namespace

void add_kafka_script_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& command = *app.add_subcommand(std::string(kKafkaScriptCommand), "print what one of Kafka's scripts prints");
  ClientSubcommands reports(command, chosen);
  reports.add("topics", "kafka-topics --describe", describe_kafka_report, report_kafka_topics);
  reports.add("configs", "kafka-configs --describe", describe_kafka_report, report_kafka_configs);
  reports.add("group-names", "kafka-consumer-groups --list", describe_kafka_report, report_kafka_group_names);
  reports.add("groups", "kafka-consumer-groups --describe", describe_kafka_report, report_kafka_groups);
  reports.add("api-versions", "kafka-broker-api-versions", describe_kafka_report, report_kafka_api_versions);
  reports.add("quorum", "kafka-metadata-quorum describe --status", describe_kafka_report, report_kafka_quorum);
}

}  // namespace braid::broker
