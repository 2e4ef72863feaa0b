#pragma once

#include <string_view>
#include <vector>

#include "broker/api/configs/config_lines.h"
#include "broker/metadata/config_change.h"

// Faults as configuration keys of a broker. They never reach the metadata log.
namespace braid::broker {

class FaultSet;

/// Removes the changes of faults from a broker's `change`, and returns them. `faults` is null on a broker that takes
/// none, where deletions stay in place: an earlier version may have stored such a key.
std::vector<ConfigChange> take_fault_changes(const FaultSet* faults, ConfigWish& change);
/// INVALID_CONFIG unless all changes are possible. An empty value clears a fault, because AlterConfigs cannot delete.
ApiError check_fault_changes(const FaultSet* faults, const std::vector<ConfigChange>& changes);
/// The changes must have passed the check.
void apply_fault_changes(FaultSet* faults, const std::vector<ConfigChange>& changes);
/// The definition and the hits of each fault, sorted by key.
std::vector<ConfigLine> fault_lines(const FaultSet& faults, std::string_view broker_name);

}  // namespace braid::broker
