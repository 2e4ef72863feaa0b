#pragma once

#include <boost/json/array.hpp>
#include <string>

#include "broker/client/topics.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// For a tiered topic, adds the member "tiering" to each of the partitions' rows, and returns the same as a table. It
/// returns nothing for other topics. The rows must have their start and end offsets.
std::string describe_tiering(ClientSession& session, const client::TopicMetadata& topic,
                             const client::TopicConfigs& configs, boost::json::array& partitions);

}  // namespace braid::broker
