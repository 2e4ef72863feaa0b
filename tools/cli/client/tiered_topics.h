#pragma once

#include <boost/json/array.hpp>
#include <string>

#include "broker/client/offsets.h"
#include "broker/client/topics.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct TierOffsets {
  client::PartitionOffsets local_starts;
  client::PartitionOffsets last_uploaded;
};

/// Has a result for those of the topics that are tiered according to `configs`.
client::ResultsByName<TierOffsets> load_tier_offsets(ClientSession& session, const client::TopicPartitions& topics,
                                                     const client::ResultsByName<client::TopicConfigs>& configs);

/// Adds `tiering` to the row of each partition of a tiered topic, and returns the same as a table. The rows must
/// have their start and end offsets.
std::string describe_tiering(const Outcome<TierOffsets>& offsets, boost::json::array& partitions);

}  // namespace braid::broker
