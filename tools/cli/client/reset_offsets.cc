#include "tools/cli/client/reset_offsets.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <set>

#include "broker/client/share_groups.h"
#include "broker/config/time_text.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

using client::PartitionOffsets;

namespace {

using ResetScope = std::map<std::string, std::set<std::int32_t>>;

Outcome<ResetScope> reset_scope(ClientSession& session, const ResetOffsetsOptions& options,
                                const client::GroupOffsets& committed) {
  ResetScope scope;
  for (const ResetOffsetsOptions::Topic& wanted : options.topics) {
    TRY(const client::TopicMetadata topic, session.find_topic(wanted.name));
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

Outcome<PartitionOffsets> new_offsets(ClientSession& session, const ResetOffsetsOptions& options,
                                      const std::string& topic, const std::vector<std::int32_t>& partitions,
                                      const PartitionOffsets& committed) {
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic, partitions, {.timestamp = timestamp}, session.deadline());
  };
  if (!options.offset && !options.shift) return list(options.timestamp);
  TRY(PartitionOffsets starts, list(client::kEarliest));
  TRY(PartitionOffsets ends, list(client::kLatest));
  PartitionOffsets offsets;
  for (const std::int32_t partition : partitions) {
    std::int64_t wanted = options.offset.value_or(0);
    if (options.shift) {
      const auto current = committed.find(partition);
      if (current == committed.end())
        return Failure{fmt::format("group {} has no offset in {}-{} to shift", options.group, topic, partition)};
      wanted = current->second + std::min(*options.shift, INT64_MAX - current->second);
    }
    offsets[partition] = std::min(std::max(wanted, starts[partition]), ends[partition]);
    if (offsets[partition] != wanted)
      session.note(
          fmt::format("warning: offset {} is outside {}-{}; using {}", wanted, topic, partition, offsets[partition]));
  }
  return offsets;
}

Outcome<client::GroupOffsets> current_offsets(ClientSession& session, const std::string& group, bool is_share_group) {
  if (!is_share_group) return client::committed_offsets(session.cluster, group, session.deadline());
  TRY(const client::ShareOffsets offsets, client::share_offsets(session.cluster, group, session.deadline()));
  return offsets.starts;
}

}  // namespace

boost::json::object announce_time(const ClientSession& session, std::int64_t timestamp) {
  boost::json::object result;
  if (timestamp < 0) return result;
  session.note(fmt::format("the time is {} ({} ms since 1970)", format_time_ms(timestamp), timestamp));
  result["timestamp"] = timestamp;
  return result;
}

Outcome<> run_group_reset_offsets(ClientSession& session, const ResetOffsetsOptions& options) {
  namespace json = boost::json;
  json::object result = announce_time(session, options.timestamp);
  TRY_DO(client::require_inactive(session.cluster, options.group, session.deadline()));
  TRY(const auto group, client::describe_group(session.cluster, options.group, session.deadline()));
  const bool is_share_group = group && group->summary.type == "share";
  TRY(client::GroupOffsets committed, current_offsets(session, options.group, is_share_group));
  TRY(const ResetScope scope, reset_scope(session, options, committed));
  client::GroupOffsets planned;
  json::array rows;
  for (const auto& [topic, partitions] : scope) {
    const PartitionOffsets& before = committed[topic];
    TRY(planned[topic], new_offsets(session, options, topic, {partitions.begin(), partitions.end()}, before));
    for (const auto& [partition, offset] : planned[topic])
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
