#include "tools/cli/client/topic_commands.h"

#include <fmt/core.h>
#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <utility>

#include "broker/client/offsets.h"
#include "broker/config/excerpt.h"
#include "broker/config/java_regex.h"
#include "broker/config/resource_key.h"
#include "broker/config/suggestion.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/mirror_call.h"
#include "tools/cli/client/schedule_topics.h"
#include "tools/cli/client/text_table.h"
#include "tools/cli/client/tiered_topics.h"

namespace braid::broker {

using protocol::ErrorCode;

namespace {

namespace json = boost::json;

/// The broker decides which keys exist. Braid's own table only helps to explain a refusal.
Failure with_key_suggestion(Failure failure, const client::Settings& configs, std::vector<std::string> keys = {}) {
  if (failure.code != ErrorCode::kInvalidConfig) return failure;
  std::vector<std::string_view> known;
  for (const ResourceKey& key : topic_keys()) known.push_back(key.key.name);
  for (const auto& [key, value] : configs) keys.push_back(key);
  for (const std::string& key : keys) failure.message += did_you_mean(key, known);
  return failure;
}

/// Brokers accept the deletion of any key, so a misspelled one would seem to have been reset.
Outcome<> require_known_keys(ClientSession& session, const std::string& topic, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    if (std::ranges::any_of(topic_keys(), [&key](const ResourceKey& known) { return known.key.name == key; })) continue;
    TRY(const auto configs, client::describe_topic_configs(session.cluster, topic, session.deadline()));
    if (!configs.contains(key))
      return Failure{fmt::format("topic {} has no key {}", topic, key), false, ErrorCode::kInvalidConfig};
  }
  return {};
}

/// Waits until the next command will find the partitions. None for a user who may change the topic but not describe it.
Outcome<std::optional<client::TopicMetadata>> await_change(ClientSession& session, const std::string& name,
                                                           std::int32_t partitions) {
  auto topic = client::await_topic(session.cluster, name, partitions, session.deadline());
  if (topic.has_value()) return *std::move(topic);
  if (topic.error().code == ErrorCode::kTopicAuthorizationFailed) return std::nullopt;
  return Failure{"the change was applied, but the topic is not available: " + topic.error().message};
}

json::object topic_summary(const client::TopicMetadata& topic) {
  return {{"topic", topic.name},
          {"topic_id", topic.id.unset() ? json::value() : json::value(to_text(topic.id))},
          {"internal", topic.internal},
          {"partition_count", topic.partition_count()},
          {"replication_factor", topic.partitions.empty() ? 0 : topic.partitions.front().replicas.size()}};
}

void keep_matching_topics(const ListTopicsOptions& options, std::vector<client::TopicMetadata>& topics) {
  if (options.patterns.empty()) return;
  std::vector<JavaRegex> regexes;
  for (std::size_t i = 0; options.is_regex && i < options.patterns.size(); ++i)
    regexes.emplace_back(options.patterns[i]);
  std::erase_if(topics, [&](const client::TopicMetadata& topic) {
    if (options.is_regex)
      return std::ranges::none_of(regexes, [&](const JavaRegex& each) { return each.matches(topic.name) == true; });
    return std::ranges::none_of(
        options.patterns, [&](const std::string& each) { return ::fnmatch(each.c_str(), topic.name.c_str(), 0) == 0; });
  });
}

Outcome<json::array> partition_rows(ClientSession& session, const client::TopicMetadata& topic) {
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, topic.all_partitions(),
                                {.timestamp = timestamp, .skip_offline = true}, session.deadline());
  };
  TRY(const client::PartitionOffsets starts, list(client::kEarliest));
  TRY(const client::PartitionOffsets ends, list(client::kLatest));
  json::array rows;
  for (const std::int32_t index : topic.all_partitions()) {
    const client::PartitionMetadata& partition = topic.partitions[static_cast<std::size_t>(index)];
    rows.push_back(
        json::object{{"partition", index},
                     {"leader", partition.leader == client::kNoLeader ? json::value() : json::value(partition.leader)},
                     {"replicas", json::array(partition.replicas.begin(), partition.replicas.end())},
                     {"isr", json::array(partition.isr.begin(), partition.isr.end())},
                     {"start_offset", starts.contains(index) ? json::value(starts.at(index)) : json::value()},
                     {"end_offset", ends.contains(index) ? json::value(ends.at(index)) : json::value()}});
  }
  return rows;
}

/// Null if the broker does not say, for example because the user may not describe the cluster.
json::value read_only_mirror_json(ClientSession& session, const std::string& topic,
                                  const client::TopicConfigs& configs) {
  constexpr double kMirrorStatusSeconds = 5;
  // Only Braid has this key. Other brokers would log the request as an error.
  if (!configs.contains("tag.header")) return false;
  MirrorRequest request;
  request.topics = std::vector<std::string>{topic};
  int closed = 0;
  const auto response = call_mirror_once(session, request, session.deadline().within(kMirrorStatusSeconds), closed);
  if (response.has_error()) return nullptr;
  const auto found = response->report.topics.find(topic);
  return found != response->report.topics.end() && found->second.partition_count > 0 &&
         found->second.phase != MirrorPhase::kPromoted;
}

}  // namespace

Outcome<> run_topic_create(ClientSession& session, const CreateTopicOptions& options) {
  const std::string& name = options.topic.name;
  const Outcome<> created = client::create_topic(session.cluster, options.topic, session.deadline());
  if (created.has_error() && created.error().code == ErrorCode::kTopicAlreadyExists && options.if_not_exists)
    return session.report(fmt::format("Topic {} already exists.\n", name),
                          json::object{{"topic", name}, {"created", false}});
  if (created.has_error()) return with_key_suggestion(created.error(), options.topic.configs);
  TRY(const auto topic, await_change(session, name, 1));
  json::object result = topic ? topic_summary(*topic) : json::object{{"topic", name}};
  result["created"] = true;
  if (options.topic.configs.contains("schedule.target")) warn_of_separated_keys(session, name, false, result);
  return session.report(fmt::format("Created topic {}.\n", name), result);
}

Outcome<> validate_topic_list(const ListTopicsOptions& options) {
  if (!options.is_regex) return {};
  for (const std::string& pattern : options.patterns) {
    const JavaRegex regex(pattern);
    if (!regex.problem().empty()) return Failure{fmt::format("pattern {}: {}", excerpt(pattern), regex.problem())};
  }
  return {};
}

Outcome<> run_topic_list(ClientSession& session, const ListTopicsOptions& options) {
  const client::Deadline deadline = session.deadline();
  TRY(auto topics, session.cluster.retry(deadline, [&] { return session.cluster.all_topics(deadline); }));
  keep_matching_topics(options, topics);
  const bool has_match = !topics.empty();
  std::erase_if(topics, [&](const client::TopicMetadata& topic) { return topic.internal && !options.internal; });
  // The image's kafka-topics passes a regular expression, and must stay as quiet as Kafka's.
  if (topics.empty() && !options.patterns.empty() && (!options.is_regex || ::isatty(STDOUT_FILENO) == 1))
    session.note(
        has_match ? "only internal topics match; --internal lists them"
                  : "no topic matches; a pattern covers the whole name, as in 'order*', and --regex takes 'order.*'");
  std::string names;
  json::array rows;
  json::array shown;
  for (const client::TopicMetadata& topic : topics) {
    names.append(protocol::printable(topic.name)).append("\n");
    const json::object summary = topic_summary(topic);
    shown.push_back(json::object{{"topic", topic.name},
                                 {"partitions", summary.at("partition_count")},
                                 {"replicas", summary.at("replication_factor")}});
    rows.push_back(summary);
  }
  return session.report(::isatty(STDOUT_FILENO) == 1 ? text_table(shown, {"topic", "partitions", "replicas"}) : names,
                        rows);
}

Outcome<> run_topic_describe(ClientSession& session, const DescribeTopicOptions& options) {
  TRY(const client::TopicMetadata topic, session.find_topic(options.topic));
  TRY(const auto configs, client::describe_topic_configs(session.cluster, topic.name, session.deadline()));
  TRY(json::array partitions, partition_rows(session, topic));
  json::object result = topic_summary(topic);
  std::string text = text_table(json::array(1, result), {"topic", "topic_id", "partition_count", "replication_factor"});
  result["read_only_mirror"] = read_only_mirror_json(session, topic.name, configs);
  if (result["read_only_mirror"] == json::value(true))
    text += "\nThis topic is a read-only mirror of another cluster. See `braid mirror status`.\n";
  json::object shown;
  for (const auto& [key, config] : configs) {
    if (!config.set_on_topic && !options.all_configs) continue;
    text += fmt::format("{}{}={}\n", shown.empty() ? "\n" : "", protocol::printable(key),
                        protocol::printable(config.value.value_or("")));
    shown[key] = config.value ? json::value(*config.value) : json::value();
  }
  text.append("\n").append(
      text_table(partitions, {"partition", "leader", "replicas", "isr", "start_offset", "end_offset"}));
  text += describe_schedule(session, topic, configs, partitions);
  text += describe_tiering(session, topic, configs, partitions);
  text += describe_schedule_warnings(session, topic.name, configs, result);
  result["configs"] = shown;
  result["partitions"] = partitions;
  return session.report(text, result);
}

Outcome<> run_topic_alter(ClientSession& session, const AlterTopicOptions& options) {
  const client::TopicChange& change = options.change;
  Outcome<> altered = require_known_keys(session, options.topic, change.remove);
  if (altered.has_value()) altered = client::alter_topic(session.cluster, options.topic, change, session.deadline());
  if (altered.has_error()) return with_key_suggestion(altered.error(), change.set, change.remove);
  json::object result{{"topic", options.topic}, {"altered", true}};
  if (change.partitions) {
    TRY_DO(await_change(session, options.topic, *change.partitions));
    warn_of_separated_keys(session, options.topic, true, result);
  }
  return session.report(fmt::format("Altered topic {}.\n", options.topic), result);
}

Outcome<> run_topic_delete(ClientSession& session, const DeleteTopicsOptions& options) {
  std::vector<std::optional<std::int64_t>> waiting;
  waiting.reserve(options.topics.size());
  for (const std::string& topic : options.topics) waiting.push_back(count_waiting_records(session, topic));
  TRY(const auto results, client::delete_topics(session.cluster, options.topics, session.deadline()));
  std::string text;
  std::string failures;
  json::array rows;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Outcome<std::string>& result = results[i];
    rows.push_back(json::object{{"topic", options.topics[i]}, {"deleted", result.has_value()}});
    if (result.has_value()) {
      text += fmt::format("Deleted topic {}.\n", options.topics[i]);
      if (!result->empty()) session.note(fmt::format("warning: topic {}: {}", options.topics[i], *result));
      if (!waiting[i]) continue;
      rows.back().as_object()["dropped_waiting_records"] = *waiting[i];
      if (*waiting[i] > 0) text += fmt::format("Its {} waiting records will not be delivered.\n", *waiting[i]);
    } else if (!options.if_exists || result.error().code != ErrorCode::kUnknownTopicOrPartition) {
      failures.append(failures.empty() ? "" : "; ").append(result.error().message);
    }
  }
  TRY_DO(session.report(text, rows));
  if (!failures.empty()) return Failure{failures};
  return {};
}

}  // namespace braid::broker
