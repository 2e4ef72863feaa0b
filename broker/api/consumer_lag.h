#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/api/high_watermarks.h"
#include "broker/api/lag_sum.h"
#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/groups/durable_groups.h"

// The one definition of lag for the metrics and the HTTP API. A lag is unknown if the partition's end is, if the
// group's offset lies beyond that end, or if the partition has records and the group has no offset. Lane only.
namespace braid::broker {

class GroupMachine;
struct ShareState;

/// `committed` is null if the group has no offset for the partition.
std::optional<std::int64_t> committed_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                          const CommittedOffset* committed);
/// The state must have been read before the watermarks were loaded.
std::optional<std::int64_t> share_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                      const ShareState& state);

/// Null if the group has no offset for the partition.
const CommittedOffset* find_commit(const DurableGroups::Partitions& offsets, std::int32_t index);

/// The topics that a classic, consumer or streams group has offsets for, or that its members subscribe to.
SubscribedTopics consumed_topics_of(const GroupMachine& machine, const std::string& group);
/// Empty if there are none. Valid until the caller suspends.
const DurableGroups::Partitions& committed_offsets_of(const GroupMachine& machine, const std::string& group,
                                                      const std::string& topic);

}  // namespace braid::broker
