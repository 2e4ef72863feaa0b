#include "broker/coordinator/streams/task_reconciliation.h"

#include <algorithm>

namespace braid::broker {
namespace {

/// A member that reports nothing may still own everything.
bool may_own_any(const std::optional<TasksByRole>& owned, const HeldTasks& tasks) {
  return !owned ||
         std::ranges::any_of(owned->active, [&](const StreamsTask& task) { return tasks.active.contains(task); }) ||
         std::ranges::any_of(owned->standby, [&](const StreamsTask& task) { return tasks.standby.contains(task); });
}

/// The difference between what a member holds and its target.
struct TaskChanges {
  HeldTasks kept;
  HeldTasks revoked;
  HeldTasks granted;
  TaskSet promoted;  // standbys that stay until they become active
  bool waits = false;
};

TaskChanges changes_of(const StreamsMember& member, std::int32_t target_epoch, const TaskHolders& holders) {
  const HeldTasks& held = member.current.assigned;
  const TasksByRole& target = member.target;
  const std::string& process = member.profile.process_id;
  TaskChanges changes;
  for (const auto& entry : held.active)
    (target.active.contains(entry.first) ? changes.kept : changes.revoked).active.insert(entry);
  for (const StreamsTask& task : held.standby) {
    if (target.active.contains(task)) {
      changes.promoted.insert(task);
    } else {
      (target.standby.contains(task) ? changes.kept : changes.revoked).standby.insert(task);
    }
  }

  for (const StreamsTask& task : target.active) {
    if (held.active.contains(task)) continue;
    if (holders.is_active(task) || (holders.is_standby_in(task, process) && !held.standby.contains(task))) {
      changes.waits = true;
    } else {
      changes.granted.active.emplace(task, target_epoch);
    }
  }
  for (const StreamsTask& task : target.standby) {
    if (held.standby.contains(task)) continue;
    const bool is_demoted = held.active.contains(task);
    if (holders.is_standby_in(task, process) || (holders.is_active_in(task, process) && !is_demoted)) {
      changes.waits = true;
    } else {
      (is_demoted ? changes.kept : changes.granted).standby.insert(task);
    }
  }
  return changes;
}

}  // namespace

void TaskHolders::add(const StreamsMember& member) {
  for (const HeldTasks* const tasks : {&member.current.assigned, &member.current.revoking}) {
    for (const auto& [task, epoch] : tasks->active) active_.emplace(task, member.profile.process_id);
    for (const StreamsTask& task : tasks->standby) standby_.emplace(task, member.profile.process_id);
  }
}

void TaskHolders::remove(const StreamsMember& member) {
  for (const HeldTasks* const tasks : {&member.current.assigned, &member.current.revoking}) {
    for (const auto& [task, epoch] : tasks->active) active_.erase(active_.find({task, member.profile.process_id}));
    for (const StreamsTask& task : tasks->standby) standby_.erase(standby_.find({task, member.profile.process_id}));
  }
}

bool TaskHolders::is_active(const StreamsTask& task) const {
  const auto first = active_.lower_bound({task, std::string()});
  return first != active_.end() && first->first == task;
}

CurrentTasks reconcile_tasks(const StreamsMember& member, std::int32_t target_epoch, const TaskHolders& holders,
                             const std::optional<TasksByRole>& owned) {
  const CurrentTasks& current = member.current;
  if (current.state == TaskState::kUnrevoked && may_own_any(owned, current.revoking)) return current;

  TaskChanges changes = changes_of(member, target_epoch, holders);
  const bool revokes = !changes.revoked.empty() && may_own_any(owned, changes.revoked);
  for (const StreamsTask& task : changes.promoted)
    if (revokes || !changes.granted.active.contains(task)) changes.kept.standby.insert(task);
  if (revokes)
    return {current.epoch, current.epoch, TaskState::kUnrevoked, std::move(changes.kept), std::move(changes.revoked)};

  changes.kept.active.merge(changes.granted.active);
  changes.kept.standby.merge(changes.granted.standby);
  return {target_epoch, current.epoch, changes.waits ? TaskState::kUnreleased : TaskState::kStable,
          std::move(changes.kept)};
}

}  // namespace braid::broker
