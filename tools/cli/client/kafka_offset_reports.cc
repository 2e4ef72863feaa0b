#include "tools/cli/client/kafka_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "broker/client/groups.h"
#include "broker/config/java_regex.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/kafka_reset_csv.h"

namespace braid::broker {
namespace {

Outcome<client::TopicPartitions> select_kafka_partitions(ClientSession& session, const KafkaOffsetsOptions& options) {
  const client::Deadline deadline = session.deadline();
  TRY(const auto topics, session.cluster.retry(deadline, [&] { return session.cluster.all_topics(deadline); }));
  std::vector<JavaRegex> patterns;
  for (const KafkaOffsetsOptions::Rule& rule : options.rules) {
    if (const std::string& problem = patterns.emplace_back(rule.topics).problem(); !problem.empty())
      return Failure{fmt::format("{} is an invalid regular expression: {}", rule.topics, problem)};
  }
  client::TopicPartitions selected;
  for (const client::TopicMetadata& topic : topics) {
    std::set<std::int32_t> partitions;
    for (std::size_t i = 0; i < patterns.size(); ++i) {
      if ((topic.internal && options.excludes_internal) || patterns[i].matches(topic.name) != true) continue;
      const std::int32_t end = std::min(options.rules[i].end, topic.partition_count());
      for (std::int32_t index = options.rules[i].begin; index < end; ++index) partitions.insert(index);
    }
    if (!partitions.empty()) selected[topic.name].assign(partitions.begin(), partitions.end());
  }
  if (selected.empty()) return Failure{"Could not match any topic-partitions with the specified filters"};
  return selected;
}

/// A partition that has no leader until the deadline is left out.
Outcome<client::GroupOffsets> list_available_offsets(ClientSession& session, const client::TopicPartitions& wanted,
                                                     std::int64_t timestamp) {
  client::GroupOffsets offsets;
  client::TopicPartitions failed;
  for (auto& [topic, listed] : client::list_offsets(session.cluster, wanted, {timestamp}, session.deadline())) {
    if (listed.has_value()) {
      offsets[topic] = *std::move(listed);
    } else {
      failed[topic] = wanted.at(topic);
    }
  }
  const client::OffsetQuery query{.timestamp = timestamp, .skip_offline = true};
  for (auto& [topic, listed] : client::list_offsets(session.cluster, failed, query, session.deadline())) {
    TRY(offsets[topic], std::move(listed));
    for (const std::int32_t index : failed.at(topic))
      if (!offsets[topic].contains(index))
        session.note(fmt::format("skipping {}-{}, which has no leader", topic, index));
  }
  return offsets;
}

/// Kafka's script prints these failures to standard output, and exits with 0.
Outcome<> print_kafka_group_failure(const ClientSession& session, const std::string& cause) {
  session.note(cause);
  return write_output(fmt::format("\nError: Executing consumer group command failed due to {}\n", cause));
}

/// Kafka's message for a topic or a partition that does not exist. Empty if all do.
Outcome<std::string> find_missing_reset_target(ClientSession& session, const ResetOffsetsOptions& options) {
  const auto topics = find_named_topics(session, options.topics);
  std::string missing;
  for (const ResetOffsetsOptions::Topic& wanted : options.topics) {
    const Outcome<client::TopicMetadata>& topic = topics.at(wanted.name);
    if (topic.has_error() && topic.error().code != protocol::ErrorCode::kUnknownTopicOrPartition) return topic.error();
    if (topic.has_error() && !wanted.partitions) return std::string("This server does not host this topic-partition.");
    for (const std::int32_t index : wanted.partitions.value_or(std::vector<std::int32_t>()))
      if (topic.has_error() || index >= topic->partition_count())
        missing += fmt::format("{}{}-{}", missing.empty() ? "" : ",", wanted.name, index);
  }
  return missing.empty() ? missing : fmt::format("The partitions \"{}\" do not exist", missing);
}

/// `ends` were listed before the time was looked up.
std::string kafka_fallback_warnings(const client::GroupOffsets& planned, const client::GroupOffsets& ends) {
  std::string text;
  for (const auto& [topic, partitions] : ends)
    for (const auto& [index, end] : partitions)
      if (planned.contains(topic) && planned.at(topic).contains(index) && planned.at(topic).at(index) >= end)
        text += fmt::format("\nWarn: Partition {} from topic {} is empty. Falling back to latest known offset.\n",
                            index, topic);
  return text;
}

Outcome<client::GroupOffsets> plan_reset_from_options(ClientSession& session, const KafkaResetOptions& options,
                                                      const std::string& group) {
  ResetOffsetsOptions reset = options.reset;
  reset.group = group;
  TRY(client::GroupOffsets committed, client::committed_offsets(session.cluster, group, session.deadline()));
  if (reset.topics.empty() && committed.empty()) return committed;
  client::GroupOffsets ends;
  if (reset.timestamp >= 0) {
    TRY(ends, plan_offset_reset(session, {.group = group, .topics = reset.topics}, committed));
  }
  TRY(client::GroupOffsets planned, plan_offset_reset(session, reset, committed));
  TRY_DO(write_output(kafka_fallback_warnings(planned, ends)));
  for (auto& [topic, offsets] : planned)
    for (auto& [index, offset] : offsets)
      if (options.keeps_committed && committed[topic].contains(index)) offset = committed[topic][index];
  return planned;
}

/// Shifting the file's offsets by nothing moves them into their partitions.
Outcome<client::GroupOffsets> plan_reset_from_file(ClientSession& session, const ResetPlans& file,
                                                   const std::string& group) {
  const auto found = file.find(group);
  if (found == file.end()) {
    TRY_DO(write_output(fmt::format("\nError: No reset plan for group {} found.\n", protocol::printable(group))));
    return client::GroupOffsets();
  }
  ResetOffsetsOptions reset{.group = group, .topics = {}, .shift = 0};
  for (const auto& [topic, offsets] : found->second) {
    std::vector<std::int32_t> partitions;
    for (const auto& entry : offsets) partitions.push_back(entry.first);
    reset.topics.push_back({topic, std::move(partitions)});
  }
  return plan_offset_reset(session, reset, found->second);
}

std::string kafka_reset_table(const ResetPlans& plans) {
  std::size_t group_width = 15;
  std::size_t topic_width = 15;
  for (const auto& [group, topics] : plans) {
    group_width = std::max(group_width, protocol::printable(group).size());
    for (const auto& entry : topics) topic_width = std::max(topic_width, entry.first.size());
  }
  const auto row = [&](std::string_view group, std::string_view topic, const auto& partition, const auto& offset) {
    return fmt::format("\n{:<{}} {:<{}} {:<10} {}", protocol::printable(group), group_width, topic, topic_width,
                       partition, offset);
  };
  std::string text = plans.empty() ? "" : row("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET");
  for (const auto& [group, topics] : plans)
    for (const auto& [topic, offsets] : topics)
      for (const auto& [index, offset] : offsets) text += row(group, topic, index, offset);
  return text + "\n";
}

}  // namespace

Outcome<> report_kafka_offsets(ClientSession& session, const KafkaOffsetsOptions& options) {
  TRY(client::TopicPartitions wanted, select_kafka_partitions(session, options));
  // A search by time returns the end if it finds no record, and Kafka prints nothing then.
  client::GroupOffsets ends;
  if (options.timestamp >= 0) {
    TRY(ends, list_available_offsets(session, wanted, client::kLatest));
    for (auto& [topic, partitions] : wanted)
      std::erase_if(partitions, [&listed = ends[topic]](std::int32_t index) { return !listed.contains(index); });
  }
  TRY(const client::GroupOffsets offsets, list_available_offsets(session, wanted, options.timestamp));
  std::map<std::string, std::string> lines;  // Kafka sorts by the text TOPIC-PARTITION
  for (const auto& [topic, partitions] : offsets)
    for (const auto& [index, offset] : partitions)
      if (offset >= 0 && (options.timestamp < 0 || offset < ends[topic][index]))
        lines[fmt::format("{}-{}", topic, index)] = fmt::format("{}:{}:{}\n", topic, index, offset);
  std::string text;
  for (const auto& entry : lines) text += entry.second;
  return write_output(text);
}

Outcome<> reset_kafka_offsets(ClientSession& session, const KafkaResetOptions& options) {
  std::set<std::string> names(options.groups.begin(), options.groups.end());
  if (names.empty()) {
    TRY(names, list_kafka_consumer_groups(session));
  }
  TRY(const std::string missing, find_missing_reset_target(session, options.reset));
  if (!missing.empty()) return print_kafka_group_failure(session, protocol::printable(missing));
  const std::vector<std::string> ordered(names.begin(), names.end());
  const auto described = client::describe_groups(session.cluster, ordered, session.deadline());
  ResetPlans file;
  if (!options.plan_path.empty()) {
    TRY(file,
        load_reset_csv(options.plan_path, options.groups.size() == 1 ? std::optional(ordered.front()) : std::nullopt));
  }
  ResetPlans plans;
  for (const std::string& name : ordered) {
    TRY(const std::optional<client::GroupDescription> group, described.at(name));
    client::GroupOffsets& planned = plans[name];
    if (!group || group->summary.state == "Empty" || group->summary.state == "Dead") {
      TRY(planned, options.plan_path.empty() ? plan_reset_from_options(session, options, name)
                                             : plan_reset_from_file(session, file, name));
      if (options.reset.execute && !planned.empty())
        TRY_DO(client::commit_offsets(session.cluster, name, planned, session.deadline()));
      continue;
    }
    session.note(fmt::format("group {} has members, so its offsets stay as they are", name));
    TRY_DO(write_output(fmt::format(
        "\nError: Assignments can only be reset if the group '{}' is inactive, but the current state is {}.\n",
        protocol::printable(name), group->summary.state)));
  }
  if (!options.reset.execute) session.note("dry run: nothing was changed; add --execute to commit these offsets");
  return write_output(options.prints_csv ? to_reset_csv(plans, options.groups.size() != 1) : kafka_reset_table(plans));
}

}  // namespace braid::broker
