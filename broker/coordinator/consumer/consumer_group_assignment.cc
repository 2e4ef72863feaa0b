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

bool ConsumerGroup::subscribes_to(std::string_view topic) const {
  return topic_subscribers_.contains(topic) || std::ranges::any_of(stored_.patterns, [&](const auto& pattern) {
           return pattern.second.topics.contains(topic);
         });
}

std::set<protocol::Uuid> ConsumerGroup::topic_ids_of(const ConsumerMember& member) const {
  std::vector<protocol::Uuid> ids;
  const auto add = [&](const SubscribedTopics& names) {
    for (const std::string& name : names)
      if (const auto topic = environment_.find_topic(name)) ids.push_back(topic->id);
  };
  add(member.profile.topics);
  if (const auto found = stored_.patterns.find(member.profile.pattern); found != stored_.patterns.end())
    add(found->second.topics);
  std::ranges::sort(ids);  // a set is built from a sorted range in linear time
  return {ids.begin(), ids.end()};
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
  timing_ = environment_.timing(stored_.id, "consumer");
  const auto is_subscribed = [this](std::string_view topic) { return subscribes_to(topic); };
  if (environment_.topics_may_have_changed(environment_version_, is_subscribed) &&
      metadata_hash() != stored_.metadata_hash)
    return true;
  environment_version_ = environment_.version();
  return false;
}

void ConsumerGroup::raise_epoch(const ConsumerStep& step) {
  environment_version_ = environment_.version();
  timing_ = environment_.timing(stored_.id, "consumer");
  stored_.raise_epoch(metadata_hash());
  step.records.push_back(group_epoch_record(stored_));
}

void ConsumerGroup::compute_target(const ConsumerStep& step) {
  // Static members are ordered by instance id, so that their ranges survive a change of member id.
  std::vector<ConsumerMember*> members;
  members.reserve(size());
  for (const auto& [instance_id, member_id] : roster_.instances()) members.push_back(find(member_id));
  for (auto& [id, member] : stored_.members)
    if (!member.profile.instance_id) members.push_back(&member);

  AssignorInput input;
  std::map<protocol::Uuid, std::vector<std::size_t>> subscribers;
  std::vector<std::vector<std::size_t>*> lists;  // of the current member's topics; most members subscribe alike
  for (std::size_t i = 0; i < members.size(); ++i) {
    input.previous.push_back(members[i]->target);
    if (i == 0 || !members[i]->profile.subscribes_like(members[i - 1]->profile)) {
      lists.clear();
      for (const protocol::Uuid& topic : topic_ids_of(*members[i]))
        lists.push_back(&subscribers.try_emplace(subscribers.end(), topic)->second);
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
  stored_.mark_target_current(step.wall.milliseconds);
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
