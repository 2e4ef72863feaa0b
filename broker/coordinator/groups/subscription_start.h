#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_record.h"

// Braid's own record in __consumer_offsets (docs/internals/formats/group_records.md). It tells a partition that has
// been idle since a group subscribed from one on whose first record a member is stuck.
namespace braid::broker {

inline constexpr std::int16_t kSubscriptionStartKeyType = 10'000;

/// A topic's partitions are divided into blocks of this many, so that a record stays small.
inline constexpr std::int32_t kSubscriptionBlockPartitions = 256;

/// Where the partitions of one block ended when a group first subscribed to their topic.
struct SubscriptionStart {
  static constexpr std::int64_t kUnknownEnd = -1;  // the partition has been unavailable since

  protocol::Uuid topic_id = {};  // of the topic that holds the records; unset if it did not exist
  std::vector<std::int64_t> ends = {};
};

GroupRecord record_of_subscription_start(const SubscriptionStartKey& key, const SubscriptionStart& start);
GroupRecord record_of_no_subscription_start(const SubscriptionStartKey& key);
/// Fails with malformed or unsupported_version.
protocol::Result<SubscriptionStart> parse_subscription_start(protocol::ByteView value);

/// The id of the group if the record is that of a classic group, or has the epoch of a consumer or streams group. Every
/// change of a subscription writes one of those. The result borrows from the record.
std::optional<std::string_view> group_with_new_epoch(const GroupRecord& record);

}  // namespace braid::broker
