// The members of a consumer group. Epochs and assignments are in consumer_group_assignment.cc.
#include "broker/coordinator/consumer/consumer_group.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"

namespace braid::broker {

ConsumerGroup::ConsumerGroup(StoredConsumerGroup stored, const ConsumerGroupSettings& settings,
                             const GroupEnvironment& environment, protocol::Instant now)
    : settings_(settings),
      environment_(environment),
      stored_(std::move(stored)),
      timing_(environment.timing(stored_.id, "consumer")) {
  for (auto& [id, member] : stored_.members) {
    index_profile(member, 1);
    index_partitions(member, 1);
    restart_session(member, now);
    if (!member.current.revoking.empty()) start_rebalance_timeout(member, now);
  }
}

ConsumerMember& ConsumerGroup::admit(std::string_view member_id, std::optional<std::string_view> instance_id,
                                     const ConsumerStep& step) {
  const auto admission = roster_.admit(member_id, instance_id);
  if (admission.replaced_id) write_member_tombstones(*admission.replaced_id, step.records);
  if (admission.is_known_instance) write_member(admission.member, step.records);
  return admission.member;
}

bool ConsumerGroup::update(ConsumerMember& member, ConsumerProfile profile, const ResolvedPattern* resolved,
                           const OwnedPartitions& owned, const ConsumerStep& step) {
  const std::string_view assignor_before = assignor().name;
  bool resubscribed = !profile.subscribes_like(member.profile);
  set_profile(member, std::move(profile), step);
  if (resolved != nullptr && set_pattern(*resolved, step)) resubscribed = true;
  if (resubscribed || assignor().name != assignor_before || follow_environment()) raise_epoch(step);
  if (target_is_due(step.wall)) compute_target(step);
  restart_session(member, step.now);
  return (resubscribed || !is_reconciled(member)) && reconcile(member, owned, step);
}

void ConsumerGroup::suspend(ConsumerMember& member, const ConsumerStep& step) {
  CurrentAssignment current = member.current;
  current.epoch = kStaticLeaveEpoch;
  current.revoking.clear();
  for (auto& [partition, epoch] : current.assigned) epoch = kJoinEpoch;
  set_current(member, std::move(current), step);
  member.rebalance_due.reset();
}

void ConsumerGroup::remove(const std::set<std::string>& member_ids, const ConsumerStep& step) {
  for (const std::string& id : member_ids) {
    const auto member = stored_.members.find(id);
    protocol::check(member != stored_.members.end(), "a member that is removed is in the group");
    index_profile(member->second, -1);
    index_partitions(member->second, -1);
    stored_.members.erase(member);
    write_member_tombstones(id, step.records);
  }
  drop_unused_patterns(step);
  raise_epoch(step);
  if (size() > 0) return;
  // An empty group needs no assignor, and its next member should not wait for the assignment interval.
  stored_.mark_target_current(0);
  step.records.push_back(target_epoch_record(stored_));
}

// -- records

void ConsumerGroup::write_all(bool was_rebalancing, const ConsumerStep& step) {
  // Without the hash, the subscribed topics count as new.
  if (!was_rebalancing && holds_all_partitions()) stored_.metadata_hash = metadata_hash();
  step.records.push_back(group_epoch_record(stored_));
  for (const auto& [id, member] : stored_.members) write_member(member, step.records);
  step.records.push_back(target_epoch_record(stored_));
}

void ConsumerGroup::write_tombstones(std::vector<CoordinatorRecord>& records) const {
  for (const auto& [id, member] : stored_.members) write_member_tombstones(id, records);
  for (const auto& [pattern, resolved] : stored_.patterns)
    records.push_back(consumer_tombstone({ConsumerRecordType::kPattern, stored_.id, pattern}));
  records.push_back(consumer_tombstone({ConsumerRecordType::kTargetEpoch, stored_.id}));
  records.push_back(consumer_tombstone({ConsumerRecordType::kGroupEpoch, stored_.id}));
}

void ConsumerGroup::write_member(const ConsumerMember& member, std::vector<CoordinatorRecord>& records) const {
  records.push_back(profile_record(stored_.id, member));
  records.push_back(target_record(stored_.id, member));
  records.push_back(current_record(stored_.id, member));
}

void ConsumerGroup::write_member_tombstones(std::string_view member_id, std::vector<CoordinatorRecord>& records) const {
  for (const auto type : {ConsumerRecordType::kCurrent, ConsumerRecordType::kTarget, ConsumerRecordType::kProfile})
    records.push_back(consumer_tombstone({type, stored_.id, member_id}));
}

void ConsumerGroup::set_profile(ConsumerMember& member, ConsumerProfile profile, const ConsumerStep& step) {
  if (profile == member.profile) return;
  if (member.profile.classic) member.rebalance_due.reset();  // it has come back, whichever protocol it uses now
  index_profile(member, -1);
  member.profile = std::move(profile);
  index_profile(member, 1);
  step.records.push_back(profile_record(stored_.id, member));
  drop_unused_patterns(step);
}

void ConsumerGroup::set_current(ConsumerMember& member, CurrentAssignment current, const ConsumerStep& step) {
  index_partitions(member, -1);
  member.current = std::move(current);
  index_partitions(member, 1);
  step.records.push_back(current_record(stored_.id, member));
}

/// Returns true if the pattern selects other topics than before.
bool ConsumerGroup::set_pattern(const ResolvedPattern& resolved, const ConsumerStep& step) {
  if (!pattern_subscribers_.contains(resolved.pattern)) return false;
  const auto [entry, is_new] = stored_.patterns.try_emplace(resolved.pattern);
  StoredConsumerGroup::Pattern& known = entry->second;
  if (resolved.version <= known.version) return false;  // another member's resolution overtook this one
  known.version = resolved.version;
  if (!is_new && known.topics == resolved.topics) return false;
  known.topics = resolved.topics;
  step.records.push_back(pattern_record(stored_.id, resolved.pattern, known, step.wall));
  return true;
}

void ConsumerGroup::drop_unused_patterns(const ConsumerStep& step) {
  std::erase_if(stored_.patterns, [&](const auto& entry) {
    if (pattern_subscribers_.contains(entry.first)) return false;
    step.records.push_back(consumer_tombstone({ConsumerRecordType::kPattern, stored_.id, entry.first}));
    return true;
  });
}

// -- derived state; `change` is 1 to add a member and -1 to remove it

void ConsumerGroup::index_profile(const ConsumerMember& member, int change) {
  const auto count = [change](Counts& counts, const std::string& name) {
    const auto entry = counts.try_emplace(name).first;
    entry->second += static_cast<std::size_t>(change);
    if (entry->second == 0) counts.erase(entry);
  };
  const ConsumerProfile& profile = member.profile;
  for (const std::string& topic : profile.topics) count(topic_subscribers_, topic);
  if (!profile.pattern.empty()) count(pattern_subscribers_, profile.pattern);
  if (profile.assignor) count(assignor_votes_, *profile.assignor);
  if (profile.classic) classic_member_count_ += static_cast<std::size_t>(change);
  if (profile.instance_id && change > 0) roster_.bind_instance(*profile.instance_id, member);
  if (profile.instance_id && change < 0) roster_.release_instance(*profile.instance_id);
}

void ConsumerGroup::index_partitions(const ConsumerMember& member, int change) {
  for (const AssignmentEpochs* const partitions : {&member.current.assigned, &member.current.revoking}) {
    for (const auto& [partition, epoch] : *partitions) {
      if (change > 0) {
        held_.insert(partition);
      } else {
        held_.erase(held_.find(partition));
      }
    }
  }
}

// -- timeouts

void ConsumerGroup::restart_session(ConsumerMember& member, protocol::Instant now) {
  const auto& classic = member.profile.classic;
  roster_.set_session_due(member, now + (classic ? classic->session_timeout : timing_.session_timeout));
}

void ConsumerGroup::start_rebalance_timeout(ConsumerMember& member, protocol::Instant now) {
  roster_.set_rebalance_due(member, now + member.profile.rebalance_timeout);
}

}  // namespace braid::broker
