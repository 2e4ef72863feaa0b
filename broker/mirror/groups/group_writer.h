#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <map>
#include <string>

#include "broker/config/resource_key.h"
#include "broker/mirror/groups/group_plan.h"
#include "broker/mirror/runtime/mirror_context.h"

/// Reads and changes this broker's groups for the mirror. All arguments must outlive the call. Lane only.
namespace braid::broker {

using PlanGroup = std::function<GroupPlan(const LocalGroup& local)>;

struct GroupResult {
  GroupPlan plan = {};
  MirrorError error = {};  // of carrying it out
};

/// Plans with the group's current state, and carries out the plan before anything else can change the group. Returns
/// once the change is committed. With `needs_confirmation`, a plan that has unconfirmed topics is only returned.
boost::asio::awaitable<GroupResult> update_local_group(const MirrorContext& context, const std::string& id,
                                                       const PlanGroup& plan, bool needs_confirmation);

/// Gives groups the configuration that they have on the source, in one commit. Returns the error of each group.
boost::asio::awaitable<std::map<std::string, MirrorError>> update_group_configs(
    const MirrorContext& context, const std::map<std::string, OwnConfigs>& source);

}  // namespace braid::broker
