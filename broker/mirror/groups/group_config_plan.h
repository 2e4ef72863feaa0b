#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/resource_key.h"
#include "broker/partition/mirror_state.h"

namespace braid::broker {

/// The metadata keeps the values that the mirror has set on a group as those of a broker, whose name is this prefix and
/// the group id. No request can name such a broker, and earlier releases preserve its records.
inline constexpr std::string_view kCopiedGroupConfigPrefix = "mirrored-group:";

struct LocalGroupConfig {
  OwnConfigs configs = {};
  OwnConfigs copied = {};  // a key whose value differs from the one here was changed on this cluster

  bool operator==(const LocalGroupConfig&) const = default;
};

struct GroupConfigPlan {
  LocalGroupConfig wanted = {};
  MirrorError error = {};  // names the keys that are left out
};

/// Why a group may not have this configuration. None if it may.
using GroupConfigObjection = std::function<std::optional<std::string>(const OwnConfigs& configs)>;

/// Gives a group the source's keys, except those that were changed on this cluster and those that it refuses. A group
/// that has moved keeps the keys that the source has removed. There is no I/O.
GroupConfigPlan plan_group_config(const OwnConfigs& source, const LocalGroupConfig& local, bool has_moved,
                                  const GroupConfigObjection& objection);

}  // namespace braid::broker
