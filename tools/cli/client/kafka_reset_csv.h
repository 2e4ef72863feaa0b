#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/client/groups.h"

// The files of `kafka-consumer-groups --reset-offsets --export` and `--from-file`. Each line is
// GROUP,TOPIC,PARTITION,OFFSET, without the group if the command names exactly one.
namespace braid::broker {

using ResetPlans = std::map<std::string, client::GroupOffsets>;  // by group

std::string to_reset_csv(const ResetPlans& plans, bool has_groups);

/// `only_group` owns the lines that have no group. Without it, they are an error.
Outcome<ResetPlans> load_reset_csv(const std::string& path, const std::optional<std::string>& only_group);

}  // namespace braid::broker
