#include "tools/cli/admin/deletion_commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/client/deletions.h"
#include "broker/client/group_commits.h"
#include "broker/client/hidden_resources.h"
#include "broker/client/share_groups.h"
#include "broker/client/topics.h"
#include "tools/cli/admin/limits.h"

namespace braid::broker {
namespace {

/// Indexes into a plan, by partition.
using PlannedPartitions = std::map<std::int32_t, std::size_t>;

boost::json::value offset_or_null(const client::PartitionOffsets& offsets, std::int32_t partition) {
  const auto found = offsets.find(partition);
  return found == offsets.end() ? boost::json::value() : boost::json::value(found->second);
}

/// The offsets that the deletion takes from a group before it has consumed them.
Outcome<std::int64_t> count_unread(const client::GroupCommits& commits, const std::string& topic,
                                   const client::PartitionOffsets& starts, const client::PartitionOffsets& new_starts) {
  if (commits.has_error()) return commits.error();
  std::int64_t unread = 0;
  for (const client::GroupCommit& each : *commits) {
    if (each.topic != topic || !new_starts.contains(each.partition)) continue;
    TRY_DO(client::require_no_error("fetch the group's offsets", each.error));
    const std::int64_t next = std::max(each.offset, starts.at(each.partition));
    if (each.offset >= 0) unread += std::max<std::int64_t>(new_starts.at(each.partition) - next, 0);
  }
  return unread;
}

/// A group that cannot be read gets a warning too, and does not stop the command.
void warn_of_unread_records(ClientSession& session, const std::string& topic, const client::PartitionOffsets& starts,
                            const client::PartitionOffsets& new_starts, ChangePlan& plan) {
  const client::Deadline deadline = session.deadline().within(client::kRequestSecondsMax);
  const auto groups = client::list_groups(session.cluster, deadline);
  if (groups.has_error()) return plan.warn("cannot tell which groups have read the records: " + groups.error().message);
  std::vector<client::GroupToFetch> wanted;
  wanted.reserve(groups->size());
  for (const client::GroupSummary& group : *groups) wanted.push_back({group.id, group.type == "share"});
  const auto commits = client::fetch_group_commits(session.cluster, wanted, /*require_stable=*/false, deadline);
  std::size_t behind = 0;
  std::size_t unknown = 0;
  for (std::size_t i = 0; i < commits.size(); ++i) {
    const Outcome<std::int64_t> unread = count_unread(commits[i], topic, starts, new_starts);
    if (unread.has_error() && ++unknown <= kSimilarWarningsMax)
      plan.warn(
          fmt::format("cannot tell whether group {} has read the records: {}", wanted[i].id, unread.error().message));
    if (unread.has_value() && *unread > 0 && ++behind <= kSimilarWarningsMax)
      plan.warn(fmt::format("group {} has not consumed {} of these offsets", wanted[i].id, *unread));
  }
  if (behind > kSimilarWarningsMax)
    plan.warn(fmt::format("{} more group(s) have not consumed all of them", behind - kSimilarWarningsMax));
  if (unknown > kSimilarWarningsMax)
    plan.warn(fmt::format("{} more group(s) cannot be read", unknown - kSimilarWarningsMax));
  if (unknown > 0) return;
  const Outcome<bool> hides = ask_any_broker(session, client::hides_groups);
  if (hides.has_error() || *hides) plan.warn("groups that you may not describe may not have read the records");
}

/// Lets a dry run predict the most common refusal.
Outcome<> require_deletable_records(ClientSession& session, const std::string& topic) {
  const auto configs = client::describe_topic_configs(session.cluster, topic, session.deadline());
  if (configs.has_error() || !configs->contains("cleanup.policy")) return {};
  if (configs->at("cleanup.policy").value != "compact") return {};
  if (configs->contains("schedule.target")) return {};  // the broker's default of compaction does not apply to it
  return Failure{"topic " + topic + " is only compacted; its cleanup.policy must include delete"};
}

using OffsetScope = std::map<std::string, std::set<std::int32_t>>;

/// A topic without any partitions in the result was named, but has no offsets.
Outcome<OffsetScope> offset_scope(const DeleteOffsetsOptions& options, const client::GroupOffsets& stored,
                                  bool is_share_group) {
  OffsetScope scope;
  const auto add_stored = [&](const std::string& topic) {
    std::set<std::int32_t>& partitions = scope[topic];
    if (!stored.contains(topic)) return;
    for (const auto& [partition, offset] : stored.at(topic)) partitions.insert(partition);
  };
  for (const auto& wanted : options.topics) {
    if (wanted.partitions && is_share_group)
      return Failure{"the offsets of a share group can be deleted only for a whole topic"};
    if (wanted.partitions) scope[wanted.name].insert(wanted.partitions->begin(), wanted.partitions->end());
    if (!wanted.partitions) add_stored(wanted.name);
  }
  if (!options.topics.empty()) return scope;
  for (const auto& [topic, offsets] : stored) add_stored(topic);
  if (scope.empty()) return Failure{"group " + options.group + " has no offsets"};
  return scope;
}

Outcome<client::GroupOffsets> stored_offsets(ClientSession& session, const std::string& group, bool is_share_group) {
  return is_share_group ? client::share_start_offsets(session.cluster, group, session.deadline())
                        : client::committed_offsets(session.cluster, group, session.deadline());
}

void delete_planned_offsets(ClientSession& session, const client::GroupSummary& group,
                            const std::map<std::string, PlannedPartitions>& planned, ChangePlan& plan) {
  if (planned.empty()) return;
  if (group.type == "share") {
    const auto results =
        client::delete_share_offsets(session.cluster, group.id, client::names_of(planned), session.deadline());
    for (const auto& [topic, items] : planned)
      for (const auto& [partition, item] : items) plan.record(item, results.at(topic));
    return;
  }
  client::TopicPartitions wanted;
  for (const auto& [topic, items] : planned)
    for (const auto& [partition, item] : items) wanted[topic].push_back(partition);
  const auto results = client::delete_committed_offsets(session.cluster, group.id, wanted, session.deadline());
  for (const auto& [topic, items] : planned)
    for (const auto& [partition, item] : items) plan.record(item, results.at(topic).at(partition));
}

}  // namespace

Outcome<> run_topic_delete_records(ClientSession& session, const DeleteRecordsOptions& options) {
  boost::json::object time = announce_time(session, options.timestamp);
  TRY(const client::TopicMetadata topic, session.find_topic(options.topic));
  std::vector<std::int32_t> partitions(options.partitions.begin(), options.partitions.end());
  for (const std::int32_t partition : partitions) TRY_DO(topic.require_partition(partition));
  if (partitions.empty()) partitions = topic.all_partitions();
  TRY_DO(require_deletable_records(session, topic.name));
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, partitions, {.timestamp = timestamp, .skip_offline = true},
                                session.deadline());
  };
  TRY(const client::PartitionOffsets starts, list(client::kEarliest));
  TRY(const client::PartitionOffsets targets, list(options.timestamp));
  TRY(const client::PartitionOffsets ends, list(client::kLatest));

  ChangePlan plan(session, options.mode);
  client::PartitionOffsets new_starts;
  PlannedPartitions planned;
  for (const std::int32_t partition : partitions) {
    boost::json::object row{{"topic", topic.name},
                            {"partition", partition},
                            {"old_start", offset_or_null(starts, partition)},
                            {"new_start", nullptr},
                            {"end", offset_or_null(ends, partition)},
                            {"offset_count", nullptr}};
    if (!starts.contains(partition) || !targets.contains(partition) || !ends.contains(partition)) {
      plan.add_failed(row, topic.no_leader(partition));
      continue;
    }
    const std::int64_t start = std::max(options.offset.value_or(targets.at(partition)), starts.at(partition));
    if (start > ends.at(partition)) {
      plan.add_failed(row, {fmt::format("offset {} is beyond the end of {}-{}", start, topic.name, partition)});
      continue;
    }
    row["new_start"] = start;
    row["offset_count"] = start - starts.at(partition);
    if (start == starts.at(partition)) {
      plan.add_unchanged(row);
    } else {
      new_starts[partition] = start;
      planned[partition] = plan.add(row);
    }
  }
  if (!planned.empty()) warn_of_unread_records(session, topic.name, starts, new_starts, plan);
  if (plan.approve()) {
    const auto results = client::delete_records(session.cluster, topic.name, new_starts, session.deadline());
    for (const auto& [partition, item] : planned) plan.record(item, results.at(partition));
  }
  return plan.report({"topic", "partition", "old_start", "new_start", "end", "offset_count", "status"},
                     std::move(time));
}

Outcome<> run_group_delete_offsets(ClientSession& session, const DeleteOffsetsOptions& options) {
  TRY(const auto group, client::describe_group(session.cluster, options.group, session.deadline()));
  if (!group) return Failure{"group " + options.group + " does not exist"};
  const bool is_share_group = group->summary.type == "share";
  TRY(client::GroupOffsets stored, stored_offsets(session, options.group, is_share_group));
  TRY(const OffsetScope scope, offset_scope(options, stored, is_share_group));

  ChangePlan plan(session, options.mode);
  std::map<std::string, PlannedPartitions> planned;
  for (const auto& [topic, partitions] : scope) {
    boost::json::object row{{"group", options.group}, {"topic", topic}, {"partition", nullptr}, {"offset", nullptr}};
    if (partitions.empty()) plan.add_failed(row, {fmt::format("group {} has no offsets in {}", options.group, topic)});
    const auto reads_topic = [is_share_group, &name = topic](const client::GroupMember& member) {
      return is_share_group || member.assignment.contains(name);
    };
    const bool is_in_use = std::ranges::any_of(group->members, reads_topic);
    for (const std::int32_t partition : partitions) {
      row["partition"] = partition;
      row["offset"] = offset_or_null(stored[topic], partition);
      if (!stored[topic].contains(partition)) {
        plan.add_failed(row, {fmt::format("group {} has no offset in {}-{}", options.group, topic, partition)});
      } else if (is_in_use) {
        plan.add_failed(
            row, {fmt::format("group {} has active members that use {}; stop them first", options.group, topic)});
      } else {
        planned[topic][partition] = plan.add(row);
      }
    }
  }
  if (!planned.empty())
    plan.warn(is_share_group ? "the delivery state goes too, and the group restarts at its share.auto.offset.reset"
                             : "without these offsets, the group's consumers restart at their auto.offset.reset");
  if (plan.approve()) delete_planned_offsets(session, group->summary, planned, plan);
  return plan.report({"group", "topic", "partition", "offset", "status"});
}

}  // namespace braid::broker
