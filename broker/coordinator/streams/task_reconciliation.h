#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/coordinator/streams/streams_member.h"

namespace braid::broker {

/// The processes that hold each task, including those that have yet to revoke it.
class TaskHolders {
 public:
  void add(const StreamsMember& member);
  /// The member must be as it was when it was added.
  void remove(const StreamsMember& member);

  bool is_active(const StreamsTask& task) const;
  bool is_active_in(const StreamsTask& task, const std::string& process) const {
    return active_.contains({task, process});
  }
  bool is_standby_in(const StreamsTask& task, const std::string& process) const {
    return standby_.contains({task, process});
  }

 private:
  std::multiset<std::pair<StreamsTask, std::string>> active_;
  std::multiset<std::pair<StreamsTask, std::string>> standby_;
};

/// Takes a member one step toward its target. `owned` is what its heartbeat reports, if anything.
///
/// The member first revokes what it loses, and only then gets the target's epoch and new tasks. A task is never active
/// on two members, and two threads of a process never hold the same task, because they share its state directory. A
/// task that only changes its role on the member does so in one step, which keeps its state open.
CurrentTasks reconcile_tasks(const StreamsMember& member, std::int32_t target_epoch, const TaskHolders& holders,
                             const std::optional<TasksByRole>& owned);

}  // namespace braid::broker
