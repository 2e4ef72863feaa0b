#include "broker/share/members/share_group.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/share/members/share_assignor.h"
#include "broker/share/state/limits.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::array<std::int16_t, 6> kShareRecordTypes = {10, 11, 12, 13, 14, 15};  // ShareRecordType

protocol::Result<void> validate_share_record(const StoredRecord& record) {
  StoredShareGroup validated;
  return read_share_record(record, validated);
}

std::unique_ptr<LiveGroup> load_share_group(const GroupLoad& from) {
  return std::make_unique<ShareGroup>(read_share_group(from.id, from.records), from.environment, from.time.now);
}

void write_member_tombstones(std::string_view group, std::string_view member, std::vector<GroupRecord>& records) {
  for (const auto type : {ShareRecordType::kCurrent, ShareRecordType::kTarget, ShareRecordType::kProfile})
    records.push_back(share_tombstone(type, group, member));
}

bool lists(const StateTopics& topics, const ConsumedPartition& partition) {
  const auto found = topics.find(partition.topic);
  return found != topics.end() && found->second.partitions.contains(partition.index);
}

/// Returns false if `from` does not list the partition.
bool move_partition(const ConsumedPartition& partition, StateTopics& from, StateTopics& to) {
  const auto found = from.find(partition.topic);
  if (found == from.end() || found->second.partitions.erase(partition.index) == 0) return false;
  StateTopic& target = to[partition.topic];
  target.name = found->second.name;
  target.partitions.insert(partition.index);
  if (found->second.partitions.empty()) from.erase(found);
  return true;
}

}  // namespace

const GroupKind kShareGroupKind{GroupType::kShare, kShareRecordTypes, validate_share_record, load_share_group};

ShareGroup::ShareGroup(StoredShareGroup stored, const GroupEnvironment& environment, protocol::Instant now)
    : environment_(environment), stored_(std::move(stored)), timing_(environment.timing(stored_.id, "share")) {
  for (auto& [id, member] : stored_.members) roster_.set_session_due(member, now + timing_.session_timeout);
}

ShareGroup::~ShareGroup() {
  for (const auto& [topic, place] : watched_) watchers_->erase(place);
}

ShareGroup* ShareGroup::find_or_create(GroupTable& groups, std::string_view id, const GroupEnvironment& environment,
                                       GroupTime time, GroupOutcome& out) {
  if (!groups.exists(id)) {
    StoredShareGroup stored;
    stored.id = id;
    out.records.push_back(share_record(ShareRecordType::kGroupEpoch, stored));
    groups.add(id, std::make_unique<ShareGroup>(std::move(stored), environment, time.now));
  }
  return groups.find_as<ShareGroup>(id);
}

ConsumerHeartbeatResult share_heartbeat(GroupTable& groups, const GroupEnvironment& environment,
                                        const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out) {
  ShareGroup* const group = request.epoch == kJoinEpoch
                                ? ShareGroup::find_or_create(groups, request.group_id, environment, time, out)
                                : groups.find_as<ShareGroup>(request.group_id);
  if (group == nullptr) return {ErrorCode::kGroupIdNotFound, groups.why_not_found(request.group_id, GroupType::kShare)};
  ConsumerHeartbeatResult result = group->heartbeat(request, time, out);
  groups.set_timer(request.group_id);
  return result;
}

// -- members

ConsumerHeartbeatResult ShareGroup::check_sender(const ConsumerHeartbeat& request) const {
  const auto reject = [&](ErrorCode error, std::string_view reason) {
    return ConsumerHeartbeatResult{error, std::string("Member ").append(excerpt(request.member_id)).append(reason)};
  };
  const ShareMember* const member = roster_.find(request.member_id);
  if (member == nullptr) {
    if (request.epoch != kJoinEpoch) return reject(ErrorCode::kUnknownMemberId, " is not a member of the group.");
    if (std::ssize(stored_.members) < environment_.setting(stored_.id, "share.max.size")) return {};
    return reject(ErrorCode::kGroupMaxSizeReached, " cannot join: the group has reached group.share.max.size.");
  }
  // The previous epoch is valid because the response that raised it may have been lost.
  if (request.epoch <= kJoinEpoch || request.epoch == member->epoch || request.epoch == member->previous_epoch)
    return {};
  return reject(ErrorCode::kFencedMemberEpoch, " has the wrong epoch and must rejoin.");
}

ConsumerHeartbeatResult ShareGroup::heartbeat(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out) {
  if (ConsumerHeartbeatResult rejection = check_sender(request); rejection.error != ErrorCode::kNone) return rejection;
  if (request.epoch < kJoinEpoch) {
    remove({std::string(request.member_id)}, out);
    return {.epoch = kLeaveEpoch};
  }
  ShareMember& member = stored_.members[std::string(request.member_id)];
  member.id = request.member_id;
  const bool resubscribed = update_profile(member, request, out);
  write_deletions(out);
  if (resubscribed) {
    follow_topics(true, out);
  } else {
    follow_environment(out);
  }
  if (stored_.target_is_due(time.wall, timing_.assignment_interval)) compute_target(time, out);
  const bool changed = (resubscribed || member.epoch != stored_.target_epoch) && adopt_target(member, out);
  roster_.set_session_due(member, time.now + timing_.session_timeout);

  ConsumerHeartbeatResult result{.epoch = member.epoch, .interval = timing_.heartbeat_interval};
  // A client sends its subscription when it joins, and after an error or a timeout.
  if (changed || request.topics) result.assignment = group_by_topic(member.assigned);
  return result;
}

bool ShareGroup::update_profile(ShareMember& member, const ConsumerHeartbeat& request, GroupOutcome& out) {
  ShareProfile profile = member.profile;
  if (request.rack_id) profile.rack_id = *request.rack_id;
  if (request.topics) profile.topics = SubscribedTopics(request.topics->begin(), request.topics->end());
  profile.client_id = request.client_id;
  profile.client_host = request.client_host;
  if (profile == member.profile) return false;
  const bool resubscribed = profile.topics != member.profile.topics;
  member.profile = std::move(profile);
  write(ShareRecordType::kProfile, out, &member);
  return resubscribed;
}

void ShareGroup::follow_environment(GroupOutcome& out) {
  const std::int64_t version = environment_.version();
  if (environment_version_ == version) return;
  const auto is_subscribed = [this](std::string_view topic) {
    return std::ranges::any_of(stored_.members,
                               [&](const auto& member) { return member.second.profile.topics.contains(topic); });
  };
  if (environment_.topics_may_have_changed(environment_version_, is_subscribed)) return follow_topics(false, out);
  environment_version_ = version;
  timing_ = environment_.timing(stored_.id, "share");
}

/// Lists subscribed partitions without state as initializing, and raises the epoch if a new target is needed.
void ShareGroup::follow_topics(bool members_changed, GroupOutcome& out) {
  environment_version_ = environment_.version();
  timing_ = environment_.timing(stored_.id, "share");
  SubscribedTopics names;
  for (const auto& [id, member] : stored_.members)
    names.insert(member.profile.topics.begin(), member.profile.topics.end());

  bool has_new_partitions = false;
  bool marks_changed = false;
  std::uint64_t initialized_count = 0;
  for (const std::string& name : names) {
    const auto topic = environment_.find_topic(name);
    if (topic && !has_state_of(topic->id)) watch(topic->id);
    if (topic && stored_.copied_topics.erase(topic->id) > 0) marks_changed = true;
    if (topic && topic->marks_local_changes && !has_state_of(topic->id))
      marks_changed = stored_.uncopied_topics.insert(topic->id).second || marks_changed;
    if (!topic || stored_.deleting.contains(topic->id)) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (lists(stored_.initialized, {topic->id, index})) {
        ++initialized_count;
      } else {
        StateTopic& initializing = stored_.initializing.try_emplace(topic->id, StateTopic{name}).first->second;
        has_new_partitions = initializing.partitions.insert(index).second || has_new_partitions;
      }
    }
  }
  if (has_new_partitions) write(ShareRecordType::kStateTopics, out);

  const auto hash =
      static_cast<std::int64_t>(static_cast<std::uint64_t>(topics_hash(names, environment_)) + initialized_count);
  if (!members_changed && !marks_changed && hash == stored_.metadata_hash) return;
  stored_.raise_epoch(hash);
  write(ShareRecordType::kGroupEpoch, out);
}

void ShareGroup::compute_target(GroupTime time, GroupOutcome& out) {
  std::vector<ConsumedPartitions> previous;
  std::map<std::string_view, std::vector<std::size_t>> subscribers;
  for (const auto& [id, member] : stored_.members) {
    for (const std::string& name : member.profile.topics) subscribers[name].push_back(previous.size());
    previous.push_back(member.target);
  }
  SharePools pools;
  for (const auto& [name, members] : subscribers) {
    const auto topic = environment_.find_topic(name);
    const auto state = topic ? stored_.initialized.find(topic->id) : stored_.initialized.end();
    if (state == stored_.initialized.end()) continue;
    std::vector<ConsumedPartition>& pool = pools[members];
    for (const std::int32_t index : state->second.partitions) pool.push_back({state->first, index});
  }

  std::vector<ConsumedPartitions> targets = assign_shares(pools, previous);
  auto target = targets.begin();
  for (auto& [id, member] : stored_.members) {
    if (member.target != *target) {
      member.target = std::move(*target);
      write(ShareRecordType::kTarget, out, &member);
    }
    ++target;
  }
  stored_.mark_target_current(time.wall.milliseconds);
  write(ShareRecordType::kTargetEpoch, out);
  out.events.push_back({"assignment computed", stored_.id, stored_.epoch, stored_.members.size()});
}

bool ShareGroup::adopt_target(ShareMember& member, GroupOutcome& out) {
  ConsumedPartitions next = member.target;  // it can be older than the subscription
  std::erase_if(next, [&](const ConsumedPartition& partition) {
    const auto topic = environment_.find_topic(partition.topic);
    return !topic || !member.profile.topics.contains(topic->name);
  });
  const bool changed = next != member.assigned;
  if (!changed && member.epoch == stored_.target_epoch) return false;
  if (member.epoch != stored_.target_epoch) member.previous_epoch = std::exchange(member.epoch, stored_.target_epoch);
  member.assigned = std::move(next);
  write(ShareRecordType::kCurrent, out, &member);
  return changed;
}

void ShareGroup::remove(const std::set<std::string>& member_ids, GroupOutcome& out) {
  for (const std::string& id : member_ids) {
    stored_.members.erase(id);
    write_member_tombstones(stored_.id, id, out.records);
  }
  follow_topics(true, out);
  if (!is_empty()) return;
  stored_.mark_target_current(0);
  write(ShareRecordType::kTargetEpoch, out);
}

void ShareGroup::tick(GroupTime time, GroupOutcome& out) {
  const std::set<std::string> expired = roster_.take_expired(time.now);
  if (expired.empty()) return;
  out.events.push_back({"removing members that timed out", stored_.id, stored_.epoch, stored_.members.size()});
  remove(expired, out);
}

// -- the state of its partitions

bool ShareGroup::has_state_of(const protocol::Uuid& topic) const {
  return stored_.initialized.contains(topic) || stored_.initializing.contains(topic) ||
         stored_.deleting.contains(topic);
}

void ShareGroup::begin_reset(const ConsumedPartitions& partitions, GroupOutcome& out, bool is_copy) {
  if (partitions.empty()) return;
  const std::size_t copied_before = stored_.copied_topics.size();
  for (const ConsumedPartition& partition : partitions) {
    stored_.uncopied_topics.erase(partition.topic);
    if (!is_copy) stored_.copied_topics.erase(partition.topic);
    if (is_copy && !has_state_of(partition.topic)) stored_.copied_topics.insert(partition.topic);
  }
  // The group epoch becomes the state epoch, which fences a leader that still has the old state.
  if (std::ranges::any_of(partitions, [this](const ConsumedPartition& each) { return has_state_of(each.topic); })) {
    stored_.raise_epoch(stored_.metadata_hash);
    write(ShareRecordType::kGroupEpoch, out);
    stored_.mark_target_current(0);
    write(ShareRecordType::kTargetEpoch, out);
  } else if (stored_.copied_topics.size() != copied_before) {
    write(ShareRecordType::kGroupEpoch, out);
  }
  for (const ConsumedPartition& partition : partitions) {
    const auto topic = environment_.find_topic(partition.topic);
    if (!topic || move_partition(partition, stored_.initialized, stored_.initializing)) continue;
    watch(topic->id);
    stored_.initializing.try_emplace(topic->id, StateTopic{std::string(topic->name)})
        .first->second.partitions.insert(partition.index);
  }
  write(ShareRecordType::kStateTopics, out);
}

void ShareGroup::begin_deletion(const std::set<protocol::Uuid>& topics, GroupOutcome& out) {
  bool changed = false;
  for (const protocol::Uuid& id : topics) {
    for (StateTopics* const list : {&stored_.initializing, &stored_.initialized}) {
      const auto listed = list->extract(id);
      if (listed) stored_.deleting[id].name = listed.mapped().name;
      changed = changed || !listed.empty();
    }
  }
  if (changed) write(ShareRecordType::kStateTopics, out);
}

std::vector<StateCall> ShareGroup::pending_calls() const {
  std::vector<StateCall> calls;
  for (const auto& [id, listed] : stored_.deleting) {
    const auto topic = environment_.find_topic(id);
    for (std::int32_t index = 0; topic && index < topic->partition_count; ++index)
      calls.push_back({StateOperation::kDelete, {stored_.id, id, index}});
  }
  for (const auto& [id, listed] : stored_.initializing) {
    const ShareState state{.state_epoch = stored_.epoch,
                           .start_offset = stored_.initialized.contains(id) ? 0 : kNoStartOffset};
    for (const std::int32_t index : listed.partitions)
      calls.push_back({StateOperation::kInitialize, {stored_.id, id, index}, state});
  }
  return calls;
}

void ShareGroup::finish_calls(std::span<const StateCall> calls, GroupOutcome& out) {
  bool changed = false;
  std::map<protocol::Uuid, bool> deleted;
  for (const StateCall& call : calls) {
    const ConsumedPartition partition{call.key.topic, call.key.partition};
    if (call.operation == StateOperation::kDelete) {
      bool& all = deleted.try_emplace(partition.topic, true).first->second;
      all = all && (call.error == ErrorCode::kNone || call.error == ErrorCode::kUnknownTopicOrPartition);
    } else if (call.error == ErrorCode::kNone) {
      changed = move_partition(partition, stored_.initializing, stored_.initialized) || changed;
    }
  }
  for (const auto& [topic, all] : deleted) changed = (all && stored_.deleting.erase(topic) > 0) || changed;
  if (!changed) return;
  write(ShareRecordType::kStateTopics, out);
  forget_copies_without_state(out);
  environment_version_ = -1;
  stored_.target_timestamp = 0;  // new partitions do not wait for the assignment interval
}

void ShareGroup::watch_topics(TopicWatchers& watchers) {
  watchers_ = &watchers;
  for (const StateTopics* const list : {&stored_.initializing, &stored_.initialized, &stored_.deleting})
    for (const auto& topic : *list) watch(topic.first);
}

void ShareGroup::watch(const protocol::Uuid& topic) {
  if (watchers_ != nullptr && !watched_.contains(topic)) watched_.emplace(topic, watchers_->emplace(topic, this));
}

void ShareGroup::drop_topic(const protocol::Uuid& topic) {
  if (has_state_of(topic)) ++unwritten_deletions_;
  for (StateTopics* const list : {&stored_.initializing, &stored_.initialized, &stored_.deleting}) list->erase(topic);
  if (stored_.copied_topics.erase(topic) + stored_.uncopied_topics.erase(topic) > 0) has_unwritten_marks_ = true;
  watchers_->erase(watched_.extract(topic).mapped());
}

void ShareGroup::write_deletions(GroupOutcome& out) {
  if (std::exchange(unwritten_deletions_, 0) > 0) write(ShareRecordType::kStateTopics, out);
  if (std::exchange(has_unwritten_marks_, false)) write(ShareRecordType::kGroupEpoch, out);
}

void ShareGroup::forget_topic(const protocol::Uuid& topic, GroupOutcome& out) {
  drop_topic(topic);
  if (watched_.size() <= unwritten_deletions_ * kShareTopicsRewrittenPerDeletionMax) write_deletions(out);
}

void ShareGroup::forget_deleted_topics(GroupOutcome& out) {
  for (auto next = watched_.begin(); next != watched_.end();) {
    const protocol::Uuid topic = (next++)->first;
    if (!environment_.find_topic(topic)) drop_topic(topic);
  }
  write_deletions(out);
  forget_copies_without_state(out);
}

void ShareGroup::forget_copies_without_state(GroupOutcome& out) {
  const auto lacks_state = [this](const protocol::Uuid& topic) { return !has_state_of(topic); };
  if (std::erase_if(stored_.copied_topics, lacks_state) + std::erase_if(stored_.uncopied_topics, lacks_state) > 0)
    write(ShareRecordType::kGroupEpoch, out);
}

// -- the group as a whole

ListedGroup ShareGroup::summary() const {
  return {stored_.id, "share", is_empty() ? GroupState::kEmpty : GroupState::kStable, kType, stored_.members.size()};
}

ErrorCode ShareGroup::check_deletion() const {
  if (!is_empty()) return ErrorCode::kNonEmptyGroup;
  // Its state goes first, or a new group of the same name would inherit it.
  const bool has_state = is_busy || has_pending_calls() || !stored_.initialized.empty();
  return has_state ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kNone;
}

void ShareGroup::write_tombstones(std::vector<GroupRecord>& records) const {
  for (const auto& [id, member] : stored_.members) write_member_tombstones(stored_.id, id, records);
  for (const auto type : {ShareRecordType::kTargetEpoch, ShareRecordType::kStateTopics, ShareRecordType::kGroupEpoch})
    records.push_back(share_tombstone(type, stored_.id));
}

}  // namespace braid::broker
