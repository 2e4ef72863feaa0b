#include "tools/cli/client/topic_commands.h"

#include <fmt/core.h>
#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <set>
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
client::ResultsByName<> require_known_keys(ClientSession& session, client::Names names, std::vector<std::string> keys) {
  std::erase_if(keys, [](const std::string& key) { return find_resource_key(ConfigResource::kTopic, key) != nullptr; });
  client::ResultsByName<> results;
  for (const std::string& name : names) results.emplace(name, Outcome<>());
  if (keys.empty()) return results;
  for (const auto& [name, configs] : client::describe_topic_configs(session.cluster, names, session.deadline())) {
    Outcome<>& result = results.at(name);
    if (configs.has_error()) result = configs.error();
    for (const std::string& key : keys)
      if (result.has_value() && !configs->contains(key))
        result = Failure{fmt::format("topic {} has no key {}", name, key), false, ErrorCode::kInvalidConfig};
  }
  return results;
}

/// A user may have the right to change a topic, but not to describe it.
Outcome<> require_available(const Outcome<client::TopicMetadata>& awaited) {
  if (awaited.has_value() || awaited.error().code == ErrorCode::kTopicAuthorizationFailed) return {};
  return Failure{"the change was applied, but the topic is not available: " + awaited.error().message};
}

void add_warnings(ClientSession& session, const std::vector<std::string>& warnings, json::object& result) {
  for (const std::string& warning : warnings) session.note("warning: " + warning);
  if (!warnings.empty()) result["warnings"] = json::array(warnings.begin(), warnings.end());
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

json::array partition_rows(const client::TopicMetadata& topic, const client::PartitionOffsets& starts,
                           const client::PartitionOffsets& ends) {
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

/// The read-only mirrors among the topics. None if the broker does not say, for example because the user may not
/// describe the cluster.
std::optional<std::set<std::string>> load_read_only_mirrors(
    ClientSession& session, const client::ResultsByName<client::TopicConfigs>& configs) {
  constexpr double kMirrorStatusSeconds = 5;
  MirrorRequest request;
  request.topics.emplace();
  // Only Braid has this key. Other brokers would log the request as an error.
  for (const auto& [name, of_topic] : configs)
    if (of_topic.has_value() && of_topic->contains("tag.header")) request.topics->push_back(name);
  std::set<std::string> mirrors;
  if (request.topics->empty()) return mirrors;
  int closed = 0;
  const auto response = call_mirror_once(session, request, session.deadline().within(kMirrorStatusSeconds), closed);
  if (response.has_error()) return std::nullopt;
  for (const auto& [name, topic] : response->report.topics)
    if (topic.partition_count > 0 && topic.phase != MirrorPhase::kPromoted) mirrors.insert(name);
  return mirrors;
}

/// What `braid topic describe` shows of some topics. A topic that has failed is absent from the later members.
struct DescribedTopics {
  client::ResultsByName<client::TopicMetadata> metadata;
  client::ResultsByName<client::TopicConfigs> configs;
  client::ResultsByName<client::PartitionOffsets> starts;
  client::ResultsByName<client::PartitionOffsets> ends;
  client::ResultsByName<TierOffsets> tiers;
  std::optional<std::set<std::string>> read_only_mirrors;
  WarningsByTopic warnings;
};

DescribedTopics load_described_topics(ClientSession& session, client::Names names) {
  DescribedTopics topics;
  topics.metadata = client::find_topics(session.cluster, names, session.deadline());
  client::TopicPartitions left = client::all_partitions_of(topics.metadata);
  const auto without_failed = [&left](auto results) {
    for (const auto& [name, result] : results)
      if (result.has_error()) left.erase(name);
    return results;
  };
  const auto list = [&](std::int64_t timestamp) {
    return without_failed(client::list_offsets(session.cluster, left, {.timestamp = timestamp, .skip_offline = true},
                                               session.deadline()));
  };
  topics.configs =
      without_failed(client::describe_topic_configs(session.cluster, client::names_of(left), session.deadline()));
  topics.starts = list(client::kEarliest);
  topics.ends = list(client::kLatest);
  client::ResultsByName<client::TopicConfigs> shown;
  for (const auto& entry : left) shown.emplace(entry.first, topics.configs.at(entry.first));
  topics.tiers = load_tier_offsets(session, left, shown);
  topics.read_only_mirrors = load_read_only_mirrors(session, shown);
  topics.warnings = load_schedule_warnings(session, shown);
  return topics;
}

Outcome<> report_topic(ClientSession& session, const DescribeTopicOptions& options, const std::string& name,
                       DescribedTopics& all) {
  TRY(const client::TopicMetadata topic, all.metadata.at(name));
  TRY(const client::TopicConfigs configs, all.configs.at(name));
  TRY(const client::PartitionOffsets starts, all.starts.at(name));
  TRY(const client::PartitionOffsets ends, all.ends.at(name));
  json::array partitions = partition_rows(topic, starts, ends);
  json::object result = topic_summary(topic);
  std::string text = text_table(json::array(1, result), {"topic", "topic_id", "partition_count", "replication_factor"});
  result["read_only_mirror"] =
      all.read_only_mirrors ? json::value(all.read_only_mirrors->contains(name)) : json::value();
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
  if (all.tiers.contains(name)) text += describe_tiering(all.tiers.at(name), partitions);
  if (const std::vector<std::string>& warnings = all.warnings[name]; !warnings.empty()) {
    result["warnings"] = json::array(warnings.begin(), warnings.end());
    text += '\n';
    for (const std::string& warning : warnings) text += "warning: " + protocol::printable(warning) + "\n";
  }
  result["configs"] = shown;
  result["partitions"] = partitions;
  return session.report(text, result);
}

}  // namespace

std::vector<Outcome<>> run_topic_create(ClientSession& session, const CreateTopicOptions& options,
                                        client::Names names) {
  const auto created = client::create_topics(session.cluster, names, options.topic, session.deadline());
  // The next command must find the partitions.
  const auto topics = client::await_topics(session.cluster, client::successful_names(created), 1, session.deadline());
  WarningsByTopic warnings;
  if (options.topic.configs.contains("schedule.target"))
    warnings = load_separated_key_warnings(session, client::names_of(topics), /*have_grown=*/false);
  const auto report = [&](const std::string& name) -> Outcome<> {
    const Outcome<>& outcome = created.at(name);
    if (outcome.has_error() && outcome.error().code == ErrorCode::kTopicAlreadyExists && options.if_not_exists)
      return session.report(fmt::format("Topic {} already exists.\n", name),
                            json::object{{"topic", name}, {"created", false}});
    if (outcome.has_error()) return with_key_suggestion(outcome.error(), options.topic.configs);
    const Outcome<client::TopicMetadata>& topic = topics.at(name);
    TRY_DO(require_available(topic));
    json::object result = topic.has_value() ? topic_summary(*topic) : json::object{{"topic", name}};
    result["created"] = true;
    add_warnings(session, warnings[name], result);
    return session.report(fmt::format("Created topic {}.\n", name), result);
  };
  std::vector<Outcome<>> outcomes;
  for (const std::string& name : names) outcomes.push_back(report(name));
  return outcomes;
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

std::vector<Outcome<>> run_topic_describe(ClientSession& session, const DescribeTopicOptions& options,
                                          client::Names names) {
  DescribedTopics topics = load_described_topics(session, names);
  std::vector<Outcome<>> outcomes;
  for (const std::string& name : names) outcomes.push_back(report_topic(session, options, name, topics));
  return outcomes;
}

std::vector<Outcome<>> run_topic_alter(ClientSession& session, const AlterTopicOptions& options, client::Names names) {
  const client::TopicChange& change = options.change;
  client::ResultsByName<> altered = require_known_keys(session, names, change.remove);
  for (const auto& [name, outcome] :
       client::alter_topics(session.cluster, client::successful_names(altered), change, session.deadline()))
    altered.at(name) = outcome;
  client::ResultsByName<client::TopicMetadata> grown;
  if (change.partitions)
    grown = client::await_topics(session.cluster, client::successful_names(altered), *change.partitions,
                                 session.deadline());
  WarningsByTopic warnings = load_separated_key_warnings(session, client::names_of(grown), /*have_grown=*/true);
  const auto report = [&](const std::string& name) -> Outcome<> {
    if (altered.at(name).has_error()) return with_key_suggestion(altered.at(name).error(), change.set, change.remove);
    if (change.partitions) TRY_DO(require_available(grown.at(name)));
    json::object result{{"topic", name}, {"altered", true}};
    add_warnings(session, warnings[name], result);
    return session.report(fmt::format("Altered topic {}.\n", name), result);
  };
  std::vector<Outcome<>> outcomes;
  for (const std::string& name : names) outcomes.push_back(report(name));
  return outcomes;
}

Outcome<> run_topic_delete(ClientSession& session, const DeleteTopicsOptions& options) {
  std::map<std::string, std::int64_t> waiting;
  for (const client::Names batch : batches_of(options.topics))
    waiting.merge(
        count_waiting_records(session, client::describe_topic_configs(session.cluster, batch, session.deadline())));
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
      const auto dropped = waiting.find(options.topics[i]);
      if (dropped == waiting.end()) continue;
      rows.back().as_object()["dropped_waiting_records"] = dropped->second;
      if (dropped->second > 0) text += fmt::format("Its {} waiting records will not be delivered.\n", dropped->second);
    } else if (!options.if_exists || result.error().code != ErrorCode::kUnknownTopicOrPartition) {
      failures.append(failures.empty() ? "" : "; ").append(result.error().message);
    }
  }
  TRY_DO(session.report(text, rows));
  if (!failures.empty()) return Failure{failures};
  return {};
}

}  // namespace braid::broker
