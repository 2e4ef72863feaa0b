#pragma once

#include <string_view>

#include "broker/api/node.h"
#include "broker/coordinator/streams/streams_group.h"

namespace braid::broker {

/// The message for UNSUPPORTED_VERSION if this broker serves no streams groups now, or nothing. Any thread.
std::string_view why_no_streams_groups(const Node& node);

/// The configuration in force for one group. Lane only.
StreamsGroupConfig streams_group_config(const Node& node, std::string_view group_id);

}  // namespace braid::broker
