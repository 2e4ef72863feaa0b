#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/durable_groups.h"
#include "broker/coordinator/groups/group_timers.h"
#include "broker/coordinator/groups/live_group.h"

namespace braid::broker {

/// The groups of one internal partition, of all types, and their timers. An id has one type at a time. An id that has
/// only offsets has no entry, and counts as an empty classic group.
class GroupTable {
 public:
  /// `durable` must outlive this object.
  explicit GroupTable(const DurableGroups& durable) : durable_(durable) {}

  /// Null if there is none. Valid until the next decision.
  LiveGroup* find(std::string_view group_id) const;
  /// Null also if the group has another type.
  template <class Derived>
  Derived* find_as(std::string_view group_id) const {
    LiveGroup* const group = find(group_id);
    return group != nullptr && group->type() == Derived::kType ? static_cast<Derived*>(group) : nullptr;
  }
  /// It has an entry or offsets.
  bool exists(std::string_view group_id) const;
  /// The message for GROUP_ID_NOT_FOUND, when the caller did not find a group of type `wanted`.
  std::string why_not_found(std::string_view group_id, GroupType wanted) const;
  /// Dead if there is no such group.
  ListedGroup summarize(std::string_view group_id) const;
  std::vector<ListedGroup> list() const;
  std::size_t size() const { return entries_.size(); }
  /// `visit` must not add or remove groups.
  void for_each(const std::function<void(LiveGroup&)>& visit) const;

  /// Adds a group under an unused id, and sets its timer. The caller writes its records.
  void add(std::string_view group_id, std::unique_ptr<LiveGroup> group);
  /// Destroys a group, if there is one, and adds the tombstones of its records. Its offsets stay.
  void remove(std::string_view group_id, std::vector<GroupRecord>& records);
  /// Destroys a group without writing anything.
  void forget(std::string_view group_id);

  /// Tells the groups that watch a topic of its deletion.
  void forget_topic(const protocol::Uuid& topic, GroupOutcome& out);

  /// Schedules the group's tick() for its next_due().
  void set_timer(std::string_view group_id);
  GroupTimers& timers() { return timers_; }
  const GroupTimers& timers() const { return timers_; }
  const DurableGroups& durable() const { return durable_; }

 private:
  struct Entry {
    explicit Entry(const std::string& id) : timer(GroupTimerKind::kGroup, id) {}
    std::unique_ptr<LiveGroup> group;
    GroupTimer timer;
  };

  const DurableGroups& durable_;
  GroupTimers timers_;
  TopicWatchers topic_watchers_;
  std::map<std::string, Entry, std::less<>> entries_;
};

}  // namespace braid::broker
