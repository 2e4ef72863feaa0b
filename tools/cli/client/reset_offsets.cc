#include "tools/cli/client/reset_offsets.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <set>

#include "broker/client/share_groups.h"
#include "broker/client/topics.h"
#include "broker/config/time_text.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

using client::PartitionOffsets;

namespace {

using ResetScope = std::map<std::string, std::set<std::int32_t>>;

Outcome<ResetScope> reset_scope(ClientSession& session, const ResetOffsetsOptions& options,
                                const client::GroupOffsets& committed) {
  ResetScope scope;
  const auto topics = find_named_topics(session, options.topics);
  for (const ResetOffsetsOptions::Topic& wanted : options.topics) {
    TRY(const client::TopicMetadata topic, topics.at(wanted.name));
    for (const std::int32_t partition : wanted.partitions.value_or(topic.all_partitions())) {
      TRY_DO(topic.require_partition(partition));
      scope[topic.name].insert(partition);
    }
  }
  if (!scope.empty()) return scope;
  for (const auto& [topic, offsets] : committed)
    for (const auto& [partition, offset] : offsets) scope[topic].insert(partition);
  if (scope.empty()) return Failure{"group " + options.group + " has no committed offsets; name a topic with --topic"};
  return scope;
}

Outcome<client::GroupOffsets> list_scope_offsets(ClientSession& session, const ResetScope& scope,
                                                 std::int64_t timestamp) {
  client::TopicPartitions wanted;
  for (const auto& [topic, partitions] : scope) wanted[topic].assign(partitions.begin(), partitions.end());
  client::GroupOffsets offsets;
  for (auto& [topic, listed] :
       client::list_offsets(session.cluster, wanted, {.timestamp = timestamp}, session.deadline())) {
    TRY(offsets[topic], std::move(listed));
  }
  return offsets;
}

/// Applies --to-offset or --shift-by to the partitions in `starts`.
Outcome<PartitionOffsets> clamped_offsets(ClientSession& session, const ResetOffsetsOptions& options,
                                          const std::string& topic, const PartitionOffsets& starts,
                                          const PartitionOffsets& ends, const PartitionOffsets& committed) {
  PartitionOffsets offsets;
  for (const auto& [partition, start] : starts) {
    std::int64_t wanted = options.offset.value_or(0);
    if (options.shift) {
      const auto current = committed.find(partition);
      if (current == committed.end())
        return Failure{fmt::format("group {} has no offset in {}-{} to shift", options.group, topic, partition)};
      wanted = current->second + std::min(*options.shift, INT64_MAX - current->second);
    }
    offsets[partition] = std::min(std::max(wanted, start), ends.at(partition));
    if (offsets[partition] != wanted)
      session.note(
          fmt::format("warning: offset {} is outside {}-{}; using {}", wanted, topic, partition, offsets[partition]));
  }
  return offsets;
}

Outcome<client::GroupOffsets> new_offsets(ClientSession& session, const ResetOffsetsOptions& options,
                                          const ResetScope& scope, client::GroupOffsets& committed) {
  if (!options.offset && !options.shift) return list_scope_offsets(session, scope, options.timestamp);
  TRY(const client::GroupOffsets starts, list_scope_offsets(session, scope, client::kEarliest));
  TRY(const client::GroupOffsets ends, list_scope_offsets(session, scope, client::kLatest));
  client::GroupOffsets offsets;
  for (const auto& [topic, of_topic] : starts) {
    TRY(offsets[topic], clamped_offsets(session, options, topic, of_topic, ends.at(topic), committed[topic]));
  }
  return offsets;
}

Outcome<client::GroupOffsets> current_offsets(ClientSession& session, const std::string& group, bool is_share_group) {
  return is_share_group ? client::share_start_offsets(session.cluster, group, session.deadline())
                        : client::committed_offsets(session.cluster, group, session.deadline());
}

}  // namespace

client::ResultsByName<client::TopicMetadata> find_named_topics(ClientSession& session,
                                                               const std::vector<ResetOffsetsOptions::Topic>& topics) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const ResetOffsetsOptions::Topic& topic : topics) names.push_back(topic.name);
  return client::find_topics(session.cluster, names, session.deadline());
}

boost::json::object announce_time(const ClientSession& session, std::int64_t timestamp) {
  boost::json::object result;
  if (timestamp < 0) return result;
  session.note(fmt::format("the time is {} ({} ms since 1970)", format_time_ms(timestamp), timestamp));
  result["timestamp"] = timestamp;
  return result;
}

Outcome<client::GroupOffsets> plan_offset_reset(ClientSession& session, const ResetOffsetsOptions& options,
                                                client::GroupOffsets committed) {
  TRY(const ResetScope scope, reset_scope(session, options, committed));
  return new_offsets(session, options, scope, committed);
}

Outcome<> run_group_reset_offsets(ClientSession& session, const ResetOffsetsOptions& options) {
  namespace json = boost::json;
  json::object result = announce_time(session, options.timestamp);
  TRY_DO(client::require_inactive(session.cluster, options.group, session.deadline()));
  TRY(const auto group, client::describe_group(session.cluster, options.group, session.deadline()));
  const bool is_share_group = group && group->summary.type == "share";
  TRY(client::GroupOffsets committed, current_offsets(session, options.group, is_share_group));
  TRY(const client::GroupOffsets planned, plan_offset_reset(session, options, committed));
  json::array rows;
  for (const auto& [topic, offsets] : planned) {
    const PartitionOffsets& before = committed[topic];
    for (const auto& [partition, offset] : offsets)
      rows.push_back(
          json::object{{"topic", topic},
                       {"partition", partition},
                       {"old_offset", before.contains(partition) ? json::value(before.at(partition)) : json::value()},
                       {"new_offset", offset}});
  }
  if (options.execute) {
    TRY_DO(is_share_group ? client::alter_share_offsets(session.cluster, options.group, planned, session.deadline())
                          : client::commit_offsets(session.cluster, options.group, planned, session.deadline()));
  }
  result["group"] = options.group;
  result["executed"] = options.execute;
  result["offsets"] = rows;
  TRY_DO(session.report(text_table(rows, {"topic", "partition", "old_offset", "new_offset"}), result));
  if (!options.execute) session.note("dry run: nothing was changed; add --execute to commit these offsets");
  return {};
}

}  // namespace braid::broker
