#include "broker/coordinator/groups/group_table.h"

#include <utility>

#include "broker/config/excerpt.h"
#include "protocol/base/check.h"

namespace braid::broker {

LiveGroup* GroupTable::find(std::string_view group_id) const {
  const auto found = entries_.find(group_id);
  return found == entries_.end() ? nullptr : found->second.group.get();
}

bool GroupTable::exists(std::string_view group_id) const {
  return entries_.contains(group_id) || durable_.find(group_id) != nullptr;
}

std::string GroupTable::why_not_found(std::string_view group_id, GroupType wanted) const {
  std::string message = std::string("Group ").append(excerpt(group_id));
  if (!exists(group_id)) return message.append(" not found.");
  return message.append(" is not a ").append(name_of(wanted)).append(" group.");
}

ListedGroup GroupTable::summarize(std::string_view group_id) const {
  if (const LiveGroup* const group = find(group_id)) return group->summary();
  return {std::string(group_id), "", exists(group_id) ? GroupState::kEmpty : GroupState::kDead};
}

std::vector<ListedGroup> GroupTable::list() const {
  std::vector<ListedGroup> listed;
  listed.reserve(entries_.size());
  for (const auto& [id, entry] : entries_) listed.push_back(entry.group->summary());
  for (const auto& [id, durable] : durable_.groups())
    if (!entries_.contains(id)) listed.push_back(summarize(id));
  return listed;
}

void GroupTable::for_each(const std::function<void(LiveGroup&)>& visit) const {
  for (const auto& [id, entry] : entries_) visit(*entry.group);
}

void GroupTable::add(std::string_view group_id, std::unique_ptr<LiveGroup> group) {
  const std::string id(group_id);
  const auto [entry, is_new] = entries_.try_emplace(id, id);
  protocol::check(is_new, "a group is added under an unused id");
  entry->second.group = std::move(group);
  entry->second.group->watch_topics(topic_watchers_);
  set_timer(id);
}

void GroupTable::remove(std::string_view group_id, std::vector<GroupRecord>& records) {
  // A classic group does not know whether its record was written.
  const DurableGroups::DurableGroup* const durable = durable_.find(group_id);
  if (durable != nullptr && durable->metadata) records.push_back(record_of_no_group(group_id));
  if (const LiveGroup* const group = find(group_id)) group->write_tombstones(records);
  forget(group_id);
}

void GroupTable::forget(std::string_view group_id) {
  if (const auto found = entries_.find(group_id); found != entries_.end()) entries_.erase(found);
}

void GroupTable::forget_topic(const protocol::Uuid& topic, GroupOutcome& out) {
  for (auto [next, end] = topic_watchers_.equal_range(topic); next != end;) (next++)->second->forget_topic(topic, out);
}

void GroupTable::set_timer(std::string_view group_id) {
  const auto found = entries_.find(group_id);
  if (found == entries_.end()) return;
  if (const auto due = found->second.group->next_due()) timers_.set(found->second.timer, *due);
}

}  // namespace braid::broker
