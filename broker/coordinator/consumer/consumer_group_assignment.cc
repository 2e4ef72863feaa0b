// From subscriptions to the group epoch, from there to the target assignment, and from there to each member.
#include <algorithm>
#include <utility>

#include "broker/coordinator/consumer/consumer_group.h"

namespace braid::broker {

const Assignor& ConsumerGroup::assignor() const {
  return *std::ranges::max_element(settings_.assignors, {}, [this](const Assignor& candidate) {
    const auto votes = assignor_votes_.find(candidate.name);
    return votes == assignor_votes_.end() ? 0 : votes->second;
  });
}

SubscribedTopics ConsumerGroup::subscribed_topics() const {
  SubscribedTopics topics;
  for (const auto& [topic, count] : topic_subscribers_) topics.insert(topics.end(), topic);
  for (const auto& [pattern, resolved] : stored_.patterns)
    topics.insert(resolved.topics.begin(), resolved.topics.end());
  return topics;
}

std::set<protocol::Uuid> ConsumerGroup::topic_ids_of(const ConsumerMember& member) const {
  std::set<protocol::Uuid> ids;
  const auto add = [&](const SubscribedTopics& names) {
    for (const std::string& name : names)
      if (const auto topic = environment_.find_topic(name)) ids.insert(topic->id);
  };
  add(member.profile.topics);
  if (const auto found = stored_.patterns.find(member.profile.pattern); found != stored_.patterns.end())
    add(found->second.topics);
  return ids;
}

/// It is stored, so it must be the same in every build.
std::int64_t ConsumerGroup::metadata_hash() const {
  constexpr std::uint64_t kFnvPrime = 0x100000001B3;
  std::uint64_t hash = 0;
  for (const std::string& name : subscribed_topics()) {
    const auto topic = environment_.find_topic(name);
    if (!topic) continue;
    for (const auto byte : topic->id.bytes) hash = (hash ^ static_cast<std::uint64_t>(byte)) * kFnvPrime;
    hash = (hash ^ static_cast<std::uint64_t>(topic->partition_count)) * kFnvPrime;
  }
  return static_cast<std::int64_t>(hash);
}

bool ConsumerGroup::holds_all_partitions() const {
  for (const std::string& name : subscribed_topics()) {
    const auto topic = environment_.find_topic(name);
    for (std::int32_t index = 0; topic && index < topic->partition_count; ++index)
      if (!held_.contains({topic->id, index})) return false;
  }
  return true;
}

bool ConsumerGroup::follow_environment() {
  if (environment_version_ == environment_.version()) return false;
  timing_ = environment_.timing(stored_.id);
  if (metadata_hash() != stored_.metadata_hash) return true;
  environment_version_ = environment_.version();
  return false;
}

void ConsumerGroup::raise_epoch(const ConsumerStep& step) {
  stored_.epoch = stored_.epoch == std::numeric_limits<std::int32_t>::max() ? 1 : stored_.epoch + 1;
  stored_.metadata_hash = metadata_hash();
  step.records.push_back(group_epoch_record(stored_));
}

bool ConsumerGroup::target_is_due(protocol::WallTime now) const {
  const bool clock_went_back = now.milliseconds < stored_.target_timestamp;  // or the last coordinator's was ahead
  const bool interval_passed = now.milliseconds - timing_.assignment_interval.count() >= stored_.target_timestamp;
  return stored_.target_epoch != stored_.epoch && (interval_passed || clock_went_back);
}

void ConsumerGroup::compute_target(const ConsumerStep& step) {
  // Static members are ordered by instance id, so that their ranges survive a change of member id.
  std::vector<ConsumerMember*> members;
  members.reserve(size());
  for (const auto& [instance_id, member_id] : instances_) members.push_back(find(member_id));
  for (auto& [id, member] : stored_.members)
    if (!member.profile.instance_id) members.push_back(&member);

  AssignorInput input;
  std::map<protocol::Uuid, std::vector<std::size_t>> subscribers;
  std::vector<std::vector<std::size_t>*> lists;  // of the current member's topics; most members subscribe alike
  for (std::size_t i = 0; i < members.size(); ++i) {
    input.previous.push_back(members[i]->target);
    if (i == 0 || !members[i]->profile.subscribes_like(members[i - 1]->profile)) {
      lists.clear();
      for (const protocol::Uuid& topic : topic_ids_of(*members[i])) lists.push_back(&subscribers[topic]);
    }
    for (std::vector<std::size_t>* const list : lists) list->push_back(i);
  }
  for (auto& [topic, indexes] : subscribers)
    input.topics.push_back({topic, environment_.find_topic(topic)->partition_count, std::move(indexes)});

  std::vector<ConsumedPartitions> targets = assignor().assign(input);
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (members[i]->target == targets[i]) continue;
    members[i]->target = std::move(targets[i]);
    step.records.push_back(target_record(stored_.id, *members[i]));
  }
  stored_.target_epoch = stored_.epoch;
  stored_.target_timestamp = step.wall.milliseconds;
  step.records.push_back(target_epoch_record(stored_));
}

bool ConsumerGroup::is_reconciled(const ConsumerMember& member) const {
  return member.current.state == ReconciliationState::kStable && member.current.epoch == stored_.target_epoch;
}

bool ConsumerGroup::can_progress(const ConsumerMember& member) const {
  if (member.current.epoch != stored_.target_epoch) return true;
  if (member.current.state != ReconciliationState::kUnreleased) return !is_reconciled(member);
  return std::ranges::none_of(member.target, [&](const ConsumedPartition& partition) {
    return !member.current.assigned.contains(partition) && held_.contains(partition);
  });
}

bool ConsumerGroup::reconcile(ConsumerMember& member, const OwnedPartitions& owned, const ConsumerStep& step) {
  const std::set<protocol::Uuid> subscribed = topic_ids_of(member);
  CurrentAssignment next = reconcile_assignment({member, stored_.target_epoch, subscribed, held_, owned});
  if (next == member.current) return false;
  const bool changed = next.assigned != member.current.assigned;
  set_current(member, std::move(next), step);
  member.rebalance_due.reset();
  if (!member.current.revoking.empty()) start_rebalance_timeout(member, step.now);
  return changed;
}

}  // namespace braid::broker
