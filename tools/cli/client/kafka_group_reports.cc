#include "tools/cli/client/kafka_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <set>
#include <utility>

#include "broker/client/groups.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/group_lags.h"

namespace braid::broker {
namespace {

using KafkaGroupRow = std::array<std::string, 9>;

/// Kafka has other tools for share groups, streams groups and Connect workers.
bool is_kafka_consumer_group(const client::GroupSummary& group) {
  return (group.type == "classic" || group.type == "consumer") &&
         (group.protocol.empty() || group.protocol == "consumer");
}

/// As in Kafka, the lag of an offset beyond the end is negative.
KafkaGroupRow kafka_group_row(const std::string& group, const std::string& topic, std::int32_t index,
                              const PartitionProgress& partition) {
  const auto number = [](std::optional<std::int64_t> value) { return value ? std::to_string(*value) : "-"; };
  const client::GroupMember* const owner = partition.owner;
  return {group,
          topic,
          std::to_string(index),
          number(partition.committed),
          number(partition.end),
          partition.committed && partition.end ? std::to_string(*partition.end - *partition.committed) : "-",
          owner != nullptr ? owner->id : "-",
          owner != nullptr ? owner->host : "-",
          owner != nullptr ? owner->client_id : "-"};
}

std::string kafka_group_table(const std::string& group, const GroupProgress& progress) {
  std::vector<KafkaGroupRow> rows{
      {"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID"}};
  for (const auto& [topic, partitions] : progress.topics)
    for (const auto& [index, partition] : partitions) rows.push_back(kafka_group_row(group, topic, index, partition));
  if (rows.size() == 1) return {};
  constexpr std::array<std::size_t, 4> kGrowingColumns{0, 1, 6, 7};
  std::array<std::size_t, 9> widths{15, 15, 10, 15, 15, 15, 15, 15, 0};
  for (KafkaGroupRow& row : rows) {
    for (std::string& cell : row) cell = protocol::printable(cell);
    for (const std::size_t column : kGrowingColumns) widths[column] = std::max(widths[column], row[column].size());
  }
  std::string text = "\n";
  for (KafkaGroupRow& row : rows) {
    for (std::size_t column = 0; column < row.size(); ++column) {
      row[column].resize(std::max(row[column].size(), widths[column]), ' ');
      text.append(row[column]).append(column + 1 < row.size() ? " " : "\n");
    }
  }
  return text;
}

void print_kafka_group_state(const client::GroupSummary& group) {
  const std::string name = protocol::printable(group.id);
  if (group.state == "Empty") {
    std::fputs(fmt::format("\nConsumer group '{}' has no active members.\n", name).c_str(), stderr);
  } else if (group.state != "Stable") {
    std::fputs(fmt::format("\nWarning: Consumer group '{}' is rebalancing.\n", name).c_str(), stderr);
  }
}

}  // namespace

Outcome<std::set<std::string>> list_kafka_consumer_groups(ClientSession& session) {
  TRY(const auto groups, client::list_groups(session.cluster, session.deadline()));
  std::set<std::string> names;
  for (const client::GroupSummary& group : groups)
    if (is_kafka_consumer_group(group)) names.insert(group.id);
  return names;
}

Outcome<> report_kafka_group_names(ClientSession& session, const KafkaReportOptions& /*options*/) {
  TRY(const std::set<std::string> names, list_kafka_consumer_groups(session));
  std::string text;
  for (const std::string& name : names) text.append(protocol::printable(name)).append("\n");
  return write_output(text);
}

Outcome<> report_kafka_groups(ClientSession& session, const KafkaReportOptions& options) {
  std::set<std::string> names(options.names.begin(), options.names.end());
  if (options.all) {
    TRY(names, list_kafka_consumer_groups(session));
  }
  const std::vector<std::string> ordered(names.begin(), names.end());
  const auto described = client::describe_groups(session.cluster, ordered, session.deadline());
  const GroupsProgress loaded = load_group_progress(session, existing_groups(described));
  for (const std::string& name : ordered) {
    if (described.at(name).has_error()) return described.at(name).error();
    const std::optional<client::GroupDescription>& group = *described.at(name);
    if (!group && options.all) continue;  // it was deleted just now
    if (!group || !is_kafka_consumer_group(group->summary)) {
      // Kafka's script exits with 0 here, which lets a loop wait for a group under `set -e`.
      session.note(fmt::format("there is no consumer group {}", name));
      return write_output(
          fmt::format("\nError: Executing consumer group command failed due to "
                      "org.apache.kafka.common.errors.GroupIdNotFoundException: Group {} {}.\n",
                      protocol::printable(name), group ? "is not a consumer group" : "not found"));
    }
    const GroupProgress& progress = loaded.at(group->summary.id);
    if (progress.failure) return *progress.failure;
    print_kafka_group_state(group->summary);
    TRY_DO(write_output(kafka_group_table(name, progress)));
  }
  return {};
}

}  // namespace braid::broker
