#include "tools/cli/kafka_script_command.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>

#include "tools/cli/client/kafka_reports.h"
#include "tools/cli/client_subcommands.h"
#include "tools/cli/consume_options.h"

namespace braid::broker {
namespace {

void describe_kafka_report(CLI::App& command, KafkaReportOptions& options) {
  add_words(command, "NAME", "the topics, groups or broker", take_string(options.names));
  command.add_flag("--all", options.all, "all groups, or all keys");
  command.add_flag_callback(
      "--of-broker", [&options] { options.type = client::ConfigResourceType::kBroker; }, "the keys of a broker");
  command.add_flag("--under-replicated-partitions", options.under_replicated);
  command.add_flag("--unavailable-partitions", options.unavailable);
  command.add_flag("--under-min-isr-partitions", options.under_min_isr);
  command.add_flag("--at-min-isr-partitions", options.at_min_isr);
  command.add_flag("--topics-with-overrides", options.with_overrides);
  command.add_flag("--by-id", options.by_id);
}

void describe_kafka_offsets(CLI::App& command, KafkaOffsetsOptions& options) {
  add_words(command, "RULE", "BEGIN:END:REGEX, for a range of partitions", [&options](const std::string& text) {
    const std::size_t end = text.find(':', text.find(':') + 1);
    const auto range = parse_id_list(std::string_view(text).substr(0, end), ':');
    if (end == std::string::npos || !range) return std::string("a partition number is out of range");
    options.rules.push_back({text.substr(end + 1), range->front(), range->back()});
    return std::string();
  });
  command.add_flag("--exclude-internal-topics", options.excludes_internal);
  add_parsed(command, "--time", "MS", "a timestamp of ListOffsets",
             take_integer<std::int64_t>(options.timestamp, client::kLatestTiered));
}

void describe_kafka_reset(CLI::App& command, KafkaResetOptions& options) {
  ResetOffsetsOptions& reset = options.reset;
  add_words(command, "GROUP", "default: all", take_string(options.groups));
  add_topic_partitions(command, reset.topics);
  add_parsed(command, "--time", "MS", "a timestamp of ListOffsets",
             take_integer<std::int64_t>(reset.timestamp, client::kEarliest));
  add_parsed(command, "--to-offset", "N", "", take_integer<std::int64_t>(reset.offset, -INT64_MAX));
  add_parsed(command, "--shift-by", "N", "", take_integer<std::int64_t>(reset.shift, -INT64_MAX));
  command.add_flag("--to-current", options.keeps_committed);
  add_parsed(command, "--from-file", "FILE", "", take_string(options.plan_path));
  command.add_flag("--export", options.prints_csv);
  command.add_flag("--execute", reset.execute);
}

struct KafkaConsumeOptions {
  ConsumeOptions consume;
  std::map<std::string, std::string> formatter;
};

void describe_kafka_consume(CLI::App& command, KafkaConsumeOptions& options) {
  describe_topic_consume(command, options.consume);
  add_parsed(command, "--property", "KEY=VALUE", "of Kafka's formatter", [&options](const std::string& text) {
    const std::size_t equals = std::min(text.find('='), text.size());
    options.formatter[text.substr(0, equals)] = text.substr(std::min(equals + 1, text.size()));
    return std::string();
  })->take_all();
}

Outcome<> run_kafka_consume(ClientSession& session, const KafkaConsumeOptions& options) {
  ConsumeOptions consume = options.consume;
  consume.format = format_of_kafka_properties(options.formatter);
  return run_topic_consume(session, consume);
}

}  // namespace

void add_kafka_script_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& command = *app.add_subcommand(std::string(kKafkaScriptCommand), "print what one of Kafka's scripts prints");
  ClientSubcommands reports(command, chosen);
  reports.add("topics", "kafka-topics --describe", describe_kafka_report, report_kafka_topics);
  reports.add("configs", "kafka-configs --describe", describe_kafka_report, report_kafka_configs);
  reports.add("group-names", "kafka-consumer-groups --list", describe_kafka_report, report_kafka_group_names);
  reports.add("groups", "kafka-consumer-groups --describe", describe_kafka_report, report_kafka_groups);
  reports.add("reset", "kafka-consumer-groups --reset-offsets", describe_kafka_reset, reset_kafka_offsets);
  reports.add("offsets", "kafka-get-offsets", describe_kafka_offsets, report_kafka_offsets);
  reports.add("consume", "kafka-console-consumer", describe_kafka_consume, run_kafka_consume);
  reports.add("api-versions", "kafka-broker-api-versions", describe_kafka_report, report_kafka_api_versions);
  reports.add("quorum", "kafka-metadata-quorum describe --status", describe_kafka_report, report_kafka_quorum);
}

}  // namespace braid::broker
