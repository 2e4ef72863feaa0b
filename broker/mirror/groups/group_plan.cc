#include "broker/mirror/groups/group_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "broker/config/excerpt.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

class GroupPlanner {
 public:
  GroupPlanner(const GroupFacts& facts, const GroupRules& rules, const GroupMemory& memory)
      : facts_(facts), local_(facts.local), rules_(rules), before_(memory) {}

  GroupPlan plan() && {
    plan_.is_share = local_.exists ? local_.is_share : facts_.is_share;
    plan_.has_moved = local_.has_members;
    plan_.memory = before_;
    if (facts_.source.has_error()) {
      plan_.error = source_group_error(facts_.source.error());
      return std::move(plan_);
    }
    read_source();
    if (is_complete_) {
      forget_deleted();
      plan_deletions();
    }
    if (plan_.offset_count > 0 && may_write())
      for (const auto& [place, theirs] : source_) plan_offset(place, *theirs);
    return std::move(plan_);
  }

 private:
  const FollowedTopic* followed(const GroupPartition& place) const {
    const auto found = facts_.topics.find(place.first);
    const bool exists =
        found != facts_.topics.end() && place.second >= 0 && place.second < found->second.partition_count;
    return exists ? &found->second : nullptr;
  }

  /// Null, and the topic is noted, unless it is confirmed.
  const ConfirmedTopic* confirmed(const std::string& name, const FollowedTopic& topic) {
    const auto found = facts_.confirmed.find(name);
    if (found != facts_.confirmed.end() && found->second.id == topic.id) return &found->second;
    plan_.unconfirmed.insert(name);
    return nullptr;
  }

  void hold_up(const FollowedTopic& topic, std::string_view reason) {
    plan_.topic_errors.try_emplace(
        topic.stored_name,
        mirror_error(MirrorCause::kOffsetsPending, fmt::format("group {}: {}", excerpt(facts_.id), reason)));
  }

  void read_source() {
    static const client::GroupCommit kNoStart;
    std::set<std::string> topics;
    for (const client::GroupCommit& commit : *facts_.source) {
      const GroupPartition place{commit.topic, commit.partition};
      const FollowedTopic* const topic = followed(place);
      if (topic == nullptr) continue;
      topics.insert(commit.topic);
      ++plan_.offset_count;
      source_[place] = &commit;
      if (commit.error == protocol::ErrorCode::kNone) continue;
      is_complete_ = false;
      const std::string action = fmt::format("fetch the offset of {}-{}", commit.topic, commit.partition);
      const MirrorError error = source_group_error(client::require_no_error(action, commit.error).error());
      if (is_transient(error)) hold_up(*topic, error.message);
      if (!is_transient(error)) keep_worse(plan_.error, error);
    }
    if (!facts_.is_share) return;
    // The group may not have noticed a new partition, but its jobs are the group's.
    for (const std::string& name : topics)
      for (std::int32_t index = 0; index < facts_.topics.at(name).partition_count; ++index)
        source_.try_emplace({name, index}, &kNoStart);
  }

  void forget_deleted() {
    plan_.memory.seen.clear();
    for (const auto& entry : source_) {
      const auto seen = before_.seen.find({followed(entry.first)->id, entry.first.second});
      if (seen != before_.seen.end()) plan_.memory.seen.insert(*seen);
    }
  }

  /// Whether the local offset is a copy that the source's deletion applies to.
  bool is_deletable(const GroupPartition& place, const LocalOffset& ours) const {
    return ours.is_copy && !ours.is_pending && !local_.has_members && !local_.had_members && followed(place) != nullptr;
  }

  /// A broker can drop a topic's offsets before the others learn that the topic was deleted, and it omits topics
  /// without an error while a right is missing. So two responses must agree, each with the topic confirmed after it.
  void plan_deletions() {
    plan_.memory.missing.clear();
    std::set<std::string> kept;
    const bool is_same_kind = local_.is_share == facts_.is_share;
    for (const auto& [place, ours] : local_.offsets) {
      const FollowedTopic* const topic = followed(place);
      const bool is_missing = is_deletable(place, ours) && !(is_same_kind && source_.contains(place));
      const ConfirmedTopic* const same = is_missing ? confirmed(place.first, *topic) : nullptr;
      if (same != nullptr && !same->is_other_view) {
        plan_.memory.missing.emplace(topic->id, place.second);
        if (before_.missing.contains({topic->id, place.second})) {
          plan_.deletions.push_back({place.first, topic->id, place.second});
          continue;
        }
      }
      kept.insert(place.first);
    }
    if (local_.is_share)
      std::erase_if(plan_.deletions, [&](const PlannedOffset& each) { return kept.contains(each.topic); });
  }

  bool may_write() {
    const auto refuse = [this](const MirrorError& error) {
      if (plan_.error.empty() || is_transient(error)) plan_.error = error;
      return false;
    };
    if (facts_.is_share && !rules_.marks_copies) return refuse(waits_for_upgrade("share groups"));
    if (facts_.is_share && !rules_.has_share_groups)
      return refuse(mirror_error(MirrorCause::kCannotCreate, "share groups need the feature share.version"));
    if (plan_.is_share == facts_.is_share) return true;
    const auto will_go = [this](const auto& entry) { return is_deletable(entry.first, entry.second); };
    if (!local_.offsets.empty() && std::ranges::all_of(local_.offsets, will_go))
      return refuse(
          mirror_error(MirrorCause::kOffsetsPending, "the copy of an earlier group of this name is being deleted"));
    return refuse(mirror_error(MirrorCause::kNameConflict, "a local group of another type has this name"));
  }

  /// Whether `offset`, which stands for the source's, should replace the local one.
  bool replaces(const LocalOffset* ours, std::int64_t offset, const client::GroupCommit& theirs,
                const GroupMemory::Key& key, const FollowedTopic& topic) const {
    if (ours == nullptr || ours->offset < 0) return true;
    if (theirs.error != protocol::ErrorCode::kNone) return false;
    const bool differs = ours->offset != offset || ours->metadata != theirs.metadata;
    if (ours->is_copy) return differs;
    // The group has progress of its own here, which only a change on the source overrides.
    const auto seen = before_.seen.find(key);
    const bool is_known = seen != before_.seen.end();
    if (is_known && seen->second == theirs.offset) return false;
    if (ours->began_here && offset < ours->offset) return true;  // it may have skipped the source's open jobs
    if (theirs.offset < 0) return false;
    // Without a memory, an unchanged offset on the source must not undo a rewind. Share state does not record one.
    if (!is_known && (facts_.is_share ? !ours->began_here : ours->rewound_from >= offset)) return false;
    const bool was_reset = is_known && theirs.offset < seen->second;
    // A topic that was created below the feature level may still have copies without a mark.
    const bool lacks_marks = !rules_.marks_copies || (!facts_.is_share && !topic.mirror->tracks_catch_up);
    const bool may_be_copy = lacks_marks && !local_.had_members && ours->leader_epoch < 0;
    return offset > ours->offset || (differs && (was_reset || may_be_copy));
  }

  void plan_offset(const GroupPartition& place, const client::GroupCommit& theirs) {
    const bool has_error = theirs.error != protocol::ErrorCode::kNone;
    if (has_error && !facts_.is_share) return;
    const FollowedTopic& topic = *followed(place);
    const GroupMemory::Key key{topic.id, place.second};
    const auto found = local_.offsets.find(place);
    const LocalOffset* const ours = found == local_.offsets.end() ? nullptr : &found->second;
    // Without a stored start offset, the source may still have delivered records that nobody has acknowledged.
    const bool has_offset = !has_error && theirs.offset >= 0;
    const std::int64_t wanted = has_offset ? theirs.offset : topic.mirror->partition(place.second).source_start;
    if (!replaces(ours, wanted, theirs, key, topic)) {
      if (has_offset && !local_.has_members) plan_.memory.seen[key] = wanted;
      if (has_offset && facts_.is_share) plan_.memory.seen.try_emplace(key, wanted);
      if (has_offset && ours != nullptr) renew(place, topic, *ours, theirs);
      return;
    }
    if (local_.has_members || (ours != nullptr && ours->is_pending)) {
      const bool may_skip = ours != nullptr && ours->began_here && wanted < ours->offset;
      const std::string message = fmt::format(
          "the group is in use here, so its offset in {}-{} on the source is not copied{}", place.first, place.second,
          may_skip ? "; it may have skipped open jobs, so stop its members until the offset is copied" : "");
      return keep_worse(plan_.error, mirror_error(MirrorCause::kGroupActive, message));
    }
    const std::optional<std::int64_t> end = find_end(place, topic);
    if (!end) return;
    const std::int64_t offset = std::min(wanted, *end);
    if (has_offset && offset == wanted) plan_.memory.seen[key] = wanted;
    if (replaces(ours, offset, theirs, key, topic))
      plan_.writes.push_back({place.first, topic.id, place.second, offset, theirs.metadata, -1, rules_.marks_copies});
  }

  std::optional<std::int64_t> find_end(const GroupPartition& place, const FollowedTopic& topic) {
    const ConfirmedTopic* const same = confirmed(place.first, topic);
    if (same != nullptr && same->is_other_view) {
      keep_worse(plan_.error, mirror_error(MirrorCause::kNameConflict,
                                           "the source does not describe " + place.first + " as the same view"));
    } else if (same == nullptr || !same->ends.contains(place.second)) {
      hold_up(topic, fmt::format("the end of {}-{} is unknown", place.first, place.second));
    } else {
      return same->ends.at(place.second);
    }
    return std::nullopt;
  }

  /// An offset without a mark that equals the source's may be the copy of an earlier release. It should age from the
  /// promotion too, so it is written again shortly before.
  void renew(const GroupPartition& place, const FollowedTopic& topic, const LocalOffset& ours,
             const client::GroupCommit& theirs) {
    if (rules_.is_refresh && !facts_.is_share && !ours.is_copy && !ours.is_pending && !local_.has_members &&
        ours.offset == theirs.offset && rules_.now_ms - ours.committed_at_ms >= kMirrorRenewAgeMsMin)
      plan_.writes.push_back({place.first, topic.id, place.second, ours.offset, ours.metadata, ours.leader_epoch});
  }

  const GroupFacts& facts_;
  const LocalGroup& local_;
  const GroupRules& rules_;
  const GroupMemory& before_;
  std::map<GroupPartition, const client::GroupCommit*> source_;  // in followed topics
  bool is_complete_ = true;
  GroupPlan plan_;
};

/// Whatever the source reports, a plan must not disturb local consumers or make them skip records.
void check_group_plan(const GroupPlan& plan, const GroupFacts& facts) {
  const LocalGroup& local = facts.local;
  protocol::check(!local.has_members || (plan.writes.empty() && plan.deletions.empty()),
                  "the mirror does not change a group that has members");
  for (const PlannedOffset& each : plan.deletions) {
    const auto ours = local.offsets.find({each.topic, each.partition});
    protocol::check(ours != local.offsets.end() && ours->second.is_copy,
                    "the mirror deletes only offsets that it wrote");
  }
  for (const PlannedOffset& each : plan.writes) {
    const auto ours = local.offsets.find({each.topic, each.partition});
    protocol::check(ours == local.offsets.end() || !ours->second.is_pending,
                    "the mirror does not replace an offset in an open transaction");
    if (!each.is_copy) continue;
    const auto topic = facts.confirmed.find(each.topic);
    protocol::check(topic != facts.confirmed.end() && topic->second.ends.contains(each.partition),
                    "an offset is copied only for a confirmed partition");
    protocol::check(each.offset <= topic->second.ends.at(each.partition),
                    "a copied offset does not pass the copied records");
  }
}

}  // namespace

GroupPlan plan_group(const GroupFacts& facts, const GroupRules& rules, const GroupMemory& memory) {
  GroupPlan plan = GroupPlanner(facts, rules, memory).plan();
  check_group_plan(plan, facts);
  return plan;
}

MirrorError source_group_error(const Failure& failure) {
  MirrorError error = source_error(failure);
  if (is_transient(error) && !failure.retriable && failure.code != protocol::ErrorCode::kNone)
    error.cause = MirrorCause::kSourceRefused;
  return error;
}

MirrorError waits_for_upgrade(std::string_view what) {
  return mirror_error(MirrorCause::kLocalUnavailable,
                      fmt::format("copying {} waits until all brokers have been upgraded", what));
}

}  // namespace braid::broker
