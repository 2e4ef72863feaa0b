#include "tools/cli/client/group_lags.h"

#include <fmt/core.h>

#include <cstddef>
#include <utility>

#include "broker/client/share_groups.h"

namespace braid::broker {
namespace {

/// Offline partitions have no offsets.
struct TopicBounds {
  std::int32_t partition_count = 0;
  client::PartitionOffsets ends;
  client::PartitionOffsets starts;  // empty until a group lacks an offset
  bool has_starts = false;
};

/// The first and last offsets of topics, requested once each. Load a group's offsets before it is measured, so that a
/// running consumer cannot seem to be ahead of the ends.
class LagMeter {
 public:
  explicit LagMeter(ClientSession& session) : session_(session), deadline_(session.deadline()) {}

  void measure(GroupProgress& group) {
    for (auto& [topic, partitions] : group.topics) {
      const Outcome<TopicBounds>& bounds = bounds_of(topic);
      if (bounds.has_error() && bounds.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) continue;
      const std::int32_t count = bounds.has_value() ? bounds->partition_count : 0;
      for (auto& [index, partition] : partitions) measure_partition(group, topic, index, partition);
      for (std::int32_t index = 0; index < count; ++index) {
        PartitionProgress unlisted;
        if (!partitions.contains(index)) measure_partition(group, topic, index, unlisted);
      }
    }
  }

  /// The first failure, other than that of a topic that is deleted or hidden from this user.
  const Outcome<>& outcome() const { return outcome_; }

 private:
  Outcome<client::PartitionOffsets> list(const std::string& topic, std::int32_t count, std::int64_t timestamp) {
    std::vector<std::int32_t> all;
    all.reserve(static_cast<std::size_t>(count));
    for (std::int32_t index = 0; index < count; ++index) all.push_back(index);
    return client::list_offsets(session_.cluster, topic, all, {.timestamp = timestamp, .skip_offline = true},
                                deadline_);
  }

  Outcome<TopicBounds> load_bounds(const std::string& name) {
    TRY(const client::TopicMetadata topic, session_.cluster.retry(deadline_, [&] {
      return session_.cluster.topic(name, client::IfMissing::kFail, deadline_);
    }));
    TopicBounds bounds;
    bounds.partition_count = topic.partition_count();
    TRY(bounds.ends, list(name, bounds.partition_count, client::kLatest));
    return bounds;
  }

  Outcome<TopicBounds>& bounds_of(const std::string& topic) {
    if (const auto found = topics_.find(topic); found != topics_.end()) return found->second;
    Outcome<TopicBounds>& bounds = topics_.emplace(topic, load_bounds(topic)).first->second;
    if (bounds.has_error()) record_failure(bounds.error());
    return bounds;
  }

  void record_failure(const Failure& failure) {
    using enum protocol::ErrorCode;
    if (failure.code == kUnknownTopicOrPartition || failure.code == kTopicAuthorizationFailed ||
        failure.code == kInvalidTopicException) {
      session_.note("warning: " + failure.message);
    } else if (outcome_.has_value()) {
      outcome_ = failure;
    }
  }

  /// The partition must have an end.
  bool is_empty(const std::string& topic, std::int32_t index) {
    TopicBounds& bounds = *bounds_of(topic);
    if (bounds.ends.at(index) == 0) return true;
    if (!std::exchange(bounds.has_starts, true)) {
      auto starts = list(topic, bounds.partition_count, client::kEarliest);
      if (starts.has_value()) {
        bounds.starts = *std::move(starts);
      } else {
        record_failure(starts.error());
      }
    }
    return bounds.starts.contains(index) && bounds.starts.at(index) >= bounds.ends.at(index);
  }

  void measure_partition(GroupProgress& group, const std::string& topic, std::int32_t index,
                         PartitionProgress& partition) {
    const Outcome<TopicBounds>& bounds = bounds_of(topic);
    if (bounds.has_value() && bounds->ends.contains(index)) partition.end = bounds->ends.at(index);
    std::string cause;
    if (!partition.end) {
      cause = fmt::format("{}-{} is unavailable", topic, index);
    } else if (partition.is_beyond_end()) {
      cause = fmt::format("the offset {} in {}-{} is beyond the end of the log at {}", *partition.committed, topic,
                          index, *partition.end);
    } else if (!partition.committed && !is_empty(topic, index)) {
      cause = fmt::format("{}-{} has records, but no committed offset", topic, index);
    } else if (partition.committed && !partition.lag) {
      partition.lag = *partition.end - *partition.committed;
    }
    if (!cause.empty()) partition.lag.reset();
    group.lag.add(cause.empty() ? std::optional(partition.lag.value_or(0)) : std::nullopt);
    if (group.first_unknown.empty()) group.first_unknown = std::move(cause);
  }

  ClientSession& session_;
  const client::Deadline deadline_;
  std::map<std::string, Outcome<TopicBounds>> topics_;
  Outcome<> outcome_;
};

void add_group_offsets(const client::GroupOffsets& offsets, GroupProgress& group) {
  for (const auto& [topic, of_topic] : offsets)
    for (const auto& [index, offset] : of_topic) group.topics[topic][index].committed = offset;
}

/// The broker computes the lag of a share group, whose records above the start offset may be complete.
Outcome<> add_share_offsets(ClientSession& session, const std::string& name, const client::Deadline& deadline,
                            GroupProgress& group) {
  TRY(const client::ShareOffsets offsets, client::share_offsets(session.cluster, name, deadline));
  add_group_offsets(offsets.starts, group);
  for (const auto& [topic, lags] : offsets.lags)
    for (const auto& [index, lag] : lags) group.topics[topic][index].lag = lag;
  return {};
}

/// The offsets of a listed group, and the topics that its members read. `commits` is null for a share group.
Outcome<GroupProgress> load_listed_group(ClientSession& session, const client::GroupSummary& summary,
                                         const client::GroupCommits* commits, const client::Deadline& deadline) {
  GroupProgress group;
  if (commits == nullptr) {
    TRY_DO(add_share_offsets(session, summary.id, deadline, group));
  } else if (commits->has_error()) {
    return commits->error();
  } else {
    for (const client::GroupCommit& each : **commits)
      if (each.offset >= 0) group.topics[each.topic][each.partition].committed = each.offset;
  }
  if (summary.state == "Empty") return group;
  TRY(const auto description, client::describe_group(session.cluster, summary.id, deadline));
  if (!description) return group;
  for (const client::GroupMember& member : description->members)
    for (const auto& [topic, assigned] : member.assignment)
      for (const std::int32_t index : assigned) group.topics[topic].try_emplace(index);
  return group;
}

}  // namespace

Outcome<GroupProgress> load_group_progress(ClientSession& session, const client::GroupDescription& description) {
  const std::string& name = description.summary.id;
  GroupProgress group;
  if (description.summary.type == "share") {
    TRY_DO(add_share_offsets(session, name, session.deadline(), group));
  } else {
    TRY(const client::GroupOffsets offsets, client::committed_offsets(session.cluster, name, session.deadline()));
    add_group_offsets(offsets, group);
  }
  for (const client::GroupMember& member : description.members)
    for (const auto& [topic, assigned] : member.assignment)
      for (const std::int32_t index : assigned) group.topics[topic][index].owner = &member;
  LagMeter meter(session);
  meter.measure(group);
  if (meter.outcome().has_error()) return meter.outcome().error();
  return group;
}

std::vector<LagSum> load_group_lags(ClientSession& session, const std::vector<client::GroupSummary>& groups) {
  std::vector<client::GroupToFetch> committing;
  for (const client::GroupSummary& group : groups)
    if (group.type != "share") committing.push_back({group.id});
  const auto commits = client::fetch_group_commits(session.cluster, committing, false, session.deadline());

  std::vector<Outcome<GroupProgress>> loaded;
  loaded.reserve(groups.size());
  const client::Deadline deadline = session.deadline();
  std::size_t next = 0;
  for (const client::GroupSummary& group : groups)
    loaded.push_back(load_listed_group(session, group, group.type == "share" ? nullptr : &commits[next++], deadline));

  LagMeter meter(session);
  std::vector<LagSum> lags(groups.size());
  for (std::size_t i = 0; i < groups.size(); ++i) {
    if (loaded[i].has_value()) {
      meter.measure(*loaded[i]);
      lags[i] = loaded[i]->lag;
    } else {
      session.note(fmt::format("warning: the lag of group {} is unknown: {}", groups[i].id, loaded[i].error().message));
      lags[i].add(std::nullopt);
    }
  }
  if (meter.outcome().has_error()) session.note("warning: " + meter.outcome().error().message);
  return lags;
}

}  // namespace braid::broker
