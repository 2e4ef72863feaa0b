#pragma once

#include <string>

#include "broker/coordinator/groups/group_machine.h"
#include "broker/mirror/groups/group_plan.h"

/// Translates between the mirror's plans and the state machine of a group coordinator. There is no I/O.
namespace braid::broker {

/// The start offsets of a share group are -1, because the share coordinators have them.
LocalGroup read_local_group(const GroupMachine& machine, const GroupEnvironment& environment, const std::string& id);

/// Whether the group has offsets that the mirror wrote, in a topic that has not been promoted.
bool has_mirrored_copies(const GroupMachine& machine, const GroupEnvironment& environment, const std::string& id);

/// Adds the records that carry out the plan for a group that is no share group. Returns what was refused.
MirrorError write_group_plan(GroupMachine& machine, const std::string& id, const GroupPlan& plan, GroupTime time,
                             GroupOutcome& out);

/// The error for a request to this cluster's coordinators. It is empty for NONE.
MirrorError local_group_error(protocol::ErrorCode code);

}  // namespace braid::broker
