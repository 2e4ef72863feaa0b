#include "tools/cli/client/group_lags.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/client/topics.h"

namespace braid::broker {
namespace {

/// Offline partitions have no offsets.
struct TopicBounds {
  std::int32_t partition_count = 0;
  client::PartitionOffsets ends;
  client::PartitionOffsets starts;  // empty unless a group lacks an offset
  std::optional<Failure> failure;

  bool is_empty(std::int32_t index) const {
    return ends.at(index) == 0 || (starts.contains(index) && starts.at(index) >= ends.at(index));
  }
};
using BoundsByTopic = std::map<std::string, TopicBounds>;

bool is_deleted_or_hidden(const Failure& failure) {
  using enum protocol::ErrorCode;
  return failure.code == kUnknownTopicOrPartition || failure.code == kTopicAuthorizationFailed ||
         failure.code == kInvalidTopicException;
}

bool lacks_a_committed_offset(const std::map<std::int32_t, PartitionProgress>& partitions, const TopicBounds& bounds) {
  return std::ranges::any_of(bounds.ends, [&partitions](const auto& end) {
    const auto found = partitions.find(end.first);
    return end.second > 0 && (found == partitions.end() || !found->second.committed);
  });
}

/// The groups' offsets must be loaded first, so that a running consumer cannot seem to be ahead of the ends.
BoundsByTopic load_topic_bounds(ClientSession& session, const GroupsProgress& groups) {
  const client::Deadline deadline = session.deadline();
  BoundsByTopic bounds;
  for (const auto& [id, group] : groups)
    for (const auto& entry : group.topics) bounds.try_emplace(entry.first);
  const auto topics = client::find_topics(session.cluster, client::names_of(bounds), deadline);
  for (const auto& [name, topic] : topics)
    if (topic.has_error()) bounds.at(name).failure = topic.error();
  const auto list = [&](const client::TopicPartitions& wanted, std::int64_t timestamp, auto member) {
    for (auto& [name, offsets] :
         client::list_offsets(session.cluster, wanted, {.timestamp = timestamp, .skip_offline = true}, deadline)) {
      TopicBounds& of_topic = bounds.at(name);
      if (offsets.has_error()) {
        of_topic.failure = offsets.error();
      } else {
        of_topic.*member = *std::move(offsets);
        of_topic.partition_count = topics.at(name)->partition_count();
      }
    }
  };
  const client::TopicPartitions all = client::all_partitions_of(topics);
  list(all, client::kLatest, &TopicBounds::ends);
  client::TopicPartitions uncommitted;
  for (const auto& [id, group] : groups)
    for (const auto& [name, partitions] : group.topics)
      if (!uncommitted.contains(name) && lacks_a_committed_offset(partitions, bounds.at(name)))
        uncommitted.emplace(name, all.at(name));
  list(uncommitted, client::kEarliest, &TopicBounds::starts);
  for (const auto& [name, topic] : bounds)
    if (topic.failure && is_deleted_or_hidden(*topic.failure)) session.note("warning: " + topic.failure->message);
  return bounds;
}

void measure_partition(const std::string& topic, std::int32_t index, const TopicBounds& bounds,
                       PartitionProgress& partition, GroupProgress& group) {
  if (bounds.ends.contains(index)) partition.end = bounds.ends.at(index);
  std::string cause;
  if (!partition.end) {
    cause = fmt::format("{}-{} is unavailable", topic, index);
  } else if (partition.is_beyond_end()) {
    cause = fmt::format("the offset {} in {}-{} is beyond the end of the log at {}", *partition.committed, topic, index,
                        *partition.end);
  } else if (!partition.committed && !bounds.is_empty(index)) {
    cause = fmt::format("{}-{} has records, but no committed offset", topic, index);
    if (group.may_have_idle_partitions && partition.owner != nullptr) ++group.lag.idle_partitions;
  } else if (partition.committed && !partition.lag) {
    partition.lag = *partition.end - *partition.committed;
  }
  if (!cause.empty()) partition.lag.reset();
  group.lag.add(cause.empty() ? std::optional(partition.lag.value_or(0)) : std::nullopt);
  if (group.first_unknown.empty()) group.first_unknown = std::move(cause);
}

void measure_group(const BoundsByTopic& topics, GroupProgress& group) {
  for (auto& [topic, partitions] : group.topics) {
    const TopicBounds& bounds = topics.at(topic);
    if (bounds.failure && bounds.failure->code == protocol::ErrorCode::kUnknownTopicOrPartition) continue;
    if (bounds.failure && !is_deleted_or_hidden(*bounds.failure) && !group.failure) group.failure = bounds.failure;
    for (auto& [index, partition] : partitions) measure_partition(topic, index, bounds, partition, group);
    for (std::int32_t index = 0; index < bounds.partition_count; ++index) {
      PartitionProgress unlisted;
      if (!partitions.contains(index)) measure_partition(topic, index, bounds, unlisted, group);
    }
  }
}

GroupProgress unmeasured_progress(const client::GroupDescription& description, const client::GroupCommits& commits) {
  GroupProgress group;
  if (commits.has_error()) {
    group.failure = commits.error();
    group.lag.add(std::nullopt);
    return group;
  }
  for (const client::GroupCommit& each : *commits) {
    if (each.offset >= 0) group.topics[each.topic][each.partition].committed = each.offset;
    if (each.offset >= 0 && description.summary.type != "share") group.may_have_idle_partitions = true;
    // The broker computes the lag of a share group, whose records above the start offset may be complete.
    if (each.lag >= 0) group.topics[each.topic][each.partition].lag = each.lag;
  }
  for (const client::GroupMember& member : description.members)
    for (const auto& [topic, assigned] : member.assignment)
      for (const std::int32_t index : assigned) group.topics[topic][index].owner = &member;
  return group;
}

}  // namespace

std::vector<const client::GroupDescription*> existing_groups(
    const client::ResultsByName<std::optional<client::GroupDescription>>& described) {
  std::vector<const client::GroupDescription*> groups;
  for (const auto& [id, found] : described)
    if (found.has_value() && *found) groups.push_back(&**found);
  return groups;
}

GroupsProgress load_group_progress(ClientSession& session, const std::vector<const client::GroupDescription*>& groups) {
  std::vector<client::GroupToFetch> wanted;
  wanted.reserve(groups.size());
  for (const client::GroupDescription* const group : groups)
    wanted.push_back({group->summary.id, group->summary.type == "share"});
  const auto commits = client::load_group_commits(session.cluster, wanted, session.deadline());
  GroupsProgress progress;
  for (const client::GroupDescription* const group : groups)
    progress.emplace(group->summary.id, unmeasured_progress(*group, commits.at(group->summary.id)));
  const BoundsByTopic bounds = load_topic_bounds(session, progress);
  for (auto& [id, group] : progress) measure_group(bounds, group);
  return progress;
}

std::vector<LagSum> load_group_lags(ClientSession& session, const std::vector<client::GroupSummary>& groups) {
  std::vector<std::string> active;
  for (const client::GroupSummary& group : groups)
    if (group.state != "Empty") active.push_back(group.id);
  auto described = client::describe_groups(session.cluster, active, session.deadline());
  for (const client::GroupSummary& group : groups) {
    auto& found = described.try_emplace(group.id, std::optional<client::GroupDescription>()).first->second;
    if (found.has_value() && !*found) found = client::GroupDescription{group};
  }
  const GroupsProgress progress = load_group_progress(session, existing_groups(described));

  std::vector<LagSum> lags;
  std::set<std::string> warned;  // many groups may have the same cause
  for (const client::GroupSummary& group : groups) {
    const auto found = progress.find(group.id);
    LagSum& lag = lags.emplace_back(found != progress.end() ? found->second.lag : LagSum());
    if (found == progress.end()) lag.add(std::nullopt);
    const std::optional<Failure> failure =
        found != progress.end() ? found->second.failure : described.at(group.id).error();
    if (failure && warned.insert(failure->message).second)
      session.note(fmt::format("warning: the lag of group {} is unknown: {}", group.id, failure->message));
  }
  return lags;
}

}  // namespace braid::broker
