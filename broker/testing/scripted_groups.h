#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/mirror/groups/group_rounds.h"
#include "broker/mirror/groups/local_groups.h"
#include "broker/share/members/share_group.h"
#include "broker/testing/test_world.h"

namespace braid::broker {

struct ScriptedGroup {
  bool is_share = false;
  std::map<GroupPartition, std::int64_t> offsets = {};
  bool is_listed = true;
  std::optional<Failure> failure = {};                        // of the request for its offsets
  std::map<GroupPartition, protocol::ErrorCode> errors = {};  // of single partitions
};

struct ScriptedTopic {
  std::string stored_name = {};
  std::int64_t end = 100;  // of each local partition
  bool is_hidden = false;  // the source omits it from all responses
  bool is_other_view = false;
  std::shared_ptr<MirrorState> mirror = std::make_shared<MirrorState>();
};

/// Drives GroupRounds as GroupCopier does, between a scripted source and a real GroupMachine with the test's clock. A
/// map stands for the share coordinators.
class GroupCopyWorld {
 public:
  static constexpr std::chrono::milliseconds kRetention{600'000};

  GroupCopyWorld() : local(with_retention(), kShareGroupKind) { local.environment().settings["share.max.size"] = 10; }

  void add_topic(const std::string& name, std::int32_t partitions = 1, const std::string& viewed = {}) {
    local.environment().set_topic(name, partitions);
    local.environment().set_mirrored(name, true);
    topics[name].stored_name = viewed.empty() ? name : viewed;
    topics[name].mirror->tracks_catch_up = true;
  }
  void promote(const std::string& name) {
    for (const auto& [each, topic] : topics)
      if (topic.stored_name == name) local.environment().set_mirrored(each, false);
  }
  bool is_mirrored(const std::string& name) { return local.environment().find_topic(name)->is_mirrored; }
  /// A restart, or a move to another coordinator: only the records remain.
  void restart() {
    local.restart();
    rounds = {};
  }

  void round(bool is_refresh = false) {
    GroupListing listing;
    for (const auto& [id, group] : source)
      if (group.is_listed) listing.groups[id] = {group.is_share ? "share" : "classic", 1};
    LocalCopies copies;
    for (const ListedGroup& group : local.machine().groups().list())
      if (!listing.groups.contains(group.group_id) &&
          has_mirrored_copies(local.machine(), local.environment(), group.group_id))
        copies.unlisted[group.group_id] = group.type == GroupType::kShare;
    rules.is_refresh = is_refresh;
    rounds.begin(is_refresh, listing, copies);
    for (auto step = rounds.next_step(); !step.empty(); step = rounds.next_step()) take_step(step);
    logged = rounds.end();
  }

  LocalGroup group(const std::string& id) {
    LocalGroup found = read_local_group(local.machine(), local.environment(), id);
    for (auto& [place, ours] : found.offsets)
      if (found.is_share && is_initialized(id, place)) ours.offset = starts_.at({id, place});
    return found;
  }
  /// -1 if there is none.
  std::int64_t offset(const std::string& id, const std::string& topic = "t", std::int32_t partition = 0) {
    return group(id).offsets[{topic, partition}].offset;
  }
  /// As AlterShareGroupOffsets does, or the mirror.
  void set_starts(const std::string& id, const std::map<GroupPartition, std::int64_t>& starts, bool is_copy = false,
                  bool is_interrupted = false) {
    ConsumedPartitions partitions;
    for (const auto& entry : starts) partitions.insert(key_of(entry.first));
    local.settle([&](GroupOutcome& out) {
      ShareGroup::find_or_create(local.machine().groups(), id, local.environment(), local.time(), out)
          ->begin_reset(partitions, out, is_copy);
    });
    if (is_interrupted) return;
    finish_calls(id);  // as in StateLifecycle, a pending deletion goes first
    for (const auto& [place, start] : starts) starts_[{id, place}] = start;
  }
  /// As the leader of a share partition does at the first fetch.
  void choose_start(const std::string& id, const GroupPartition& place, std::int64_t start) {
    finish_calls(id);
    starts_.at({id, place}) = start;
  }
  MirrorGroupReport status(const std::string& id) const {
    const auto found = std::ranges::find(rounds.report().listed, id, &MirrorGroupReport::id);
    return found == rounds.report().listed.end() ? MirrorGroupReport() : *found;
  }

  std::map<std::string, ScriptedGroup> source;
  std::map<std::string, ScriptedTopic> topics;
  GroupWorld local;
  GroupRounds rounds;
  GroupRules rules;
  std::function<void()> after_read = [] {};
  std::function<bool()> write_fails = [] { return false; };
  std::vector<MirrorGroupReport> logged;
  int step_count = 0;
  int confirmation_count = 0;

 private:
  static GroupSettings with_retention() {
    GroupSettings settings = GroupWorld::quick();
    settings.offsets_retention_ms = kRetention.count();
    return settings;
  }
  ConsumedPartition key_of(const GroupPartition& place) {
    return {local.environment().find_topic(place.first)->id, place.second};
  }
  ShareGroup& share(const std::string& id) { return *local.machine().groups().find_as<ShareGroup>(id); }
  bool is_initialized(const std::string& id, const GroupPartition& place) {
    const StateTopics& initialized = share(id).stored().initialized;
    const auto found = initialized.find(key_of(place).topic);
    return found != initialized.end() && found->second.partitions.contains(place.second);
  }
  void finish_calls(const std::string& id) {
    const std::vector<StateCall> calls = share(id).pending_calls();
    for (const StateCall& call : calls) {
      const GroupPartition place(local.environment().find_topic(call.key.topic)->name, call.key.partition);
      if (call.operation == StateOperation::kDelete) starts_.erase({id, place});
      if (call.operation == StateOperation::kInitialize) starts_.try_emplace({id, place}, -1);
    }
    local.settle([&](GroupOutcome& out) { share(id).finish_calls(calls, out); });
  }

  client::GroupCommits fetch(const GroupQuery& query) {
    std::vector<client::GroupCommit> commits;
    const auto found = source.find(query.id);
    if (found == source.end()) return commits;
    if (found->second.failure) return *found->second.failure;
    if (found->second.is_share != query.is_share) return commits;
    for (const auto& [place, at] : found->second.offsets) {
      if (topics.contains(place.first) && topics.at(place.first).is_hidden) continue;
      commits.push_back({place.first, place.second, at});
      if (const auto error = found->second.errors.find(place); error != found->second.errors.end())
        commits.back() = {place.first, place.second, -1, "", error->second};
    }
    return commits;
  }

  void take_step(const std::vector<GroupQuery>& step) {
    ++step_count;
    std::vector<client::GroupCommits> fetched;
    fetched.reserve(step.size());
    for (const GroupQuery& query : step) fetched.push_back(fetch(query));
    after_read();
    rules.now_ms = local.time().wall.milliseconds;
    FollowedTopics followed;
    ConfirmedTopics confirmed;
    for (const auto& [name, topic] : topics) {
      const SubscribableTopic ours = *local.environment().find_topic(name);
      if (ours.is_mirrored) followed[name] = {ours.id, ours.partition_count, topic.stored_name, topic.mirror};
      if (topic.is_hidden) continue;
      confirmed[name] = {ours.id, {}, topic.is_other_view};
      for (std::int32_t i = 0; i < ours.partition_count; ++i)
        confirmed[name].ends[i] = topics.at(topic.stored_name).end;
    }
    bool confirms = false;
    for (std::size_t i = 0; i < step.size(); ++i) {
      const std::string& id = step[i].id;
      const LocalGroup ours = group(id);
      GroupPlan plan = plan_group({id, step[i].is_share, fetched[i], ours, followed, {}}, rules, rounds.memory(id));
      if (!plan.unconfirmed.empty()) {
        confirms = true;
        plan = plan_group({id, step[i].is_share, fetched[i], ours, followed, confirmed}, rules, rounds.memory(id));
      }
      const MirrorError error = plan.writes.empty() && plan.deletions.empty() ? MirrorError() : carry_out(id, plan);
      rounds.offsets_done(id, std::move(plan), error);
    }
    confirmation_count += confirms ? 1 : 0;
  }

  MirrorError carry_out(const std::string& id, const GroupPlan& plan) {
    const bool fails = write_fails();
    MirrorError error = local_group_error(fails ? protocol::ErrorCode::kNotCoordinator : protocol::ErrorCode::kNone);
    if (!plan.is_share) {
      if (!fails)
        local.settle(
            [&](GroupOutcome& out) { error = write_group_plan(local.machine(), id, plan, local.time(), out); });
    } else if (!plan.writes.empty()) {
      std::map<GroupPartition, std::int64_t> starts;
      for (const PlannedOffset& each : plan.writes) starts[{each.topic, each.partition}] = each.offset;
      set_starts(id, starts, true, fails);
    } else {
      std::set<protocol::Uuid> deleted;
      for (const PlannedOffset& each : plan.deletions) deleted.insert(each.topic_id);
      local.settle([&](GroupOutcome& out) { share(id).begin_deletion(deleted, out); });
      if (fails) return error;
      finish_calls(id);
      local.settle([&](GroupOutcome& out) { static_cast<void>(local.machine().remove_group(id, out)); });
    }
    return error;
  }

  std::map<std::pair<std::string, GroupPartition>, std::int64_t> starts_;
};

}  // namespace braid::broker
