#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Bounds of the group coordinator, with their reasons.
namespace braid::broker {

/// Groups that one internal partition keeps in memory without a record of theirs: names that members ask for before
/// anything is written down. 100,000 take some 50 MiB, and end with the session timeouts of those members.
inline constexpr std::size_t kUnwrittenGroupsMax = 100'000;
/// The share of those that is dropped at the limit. It is large, because choosing them visits every group.
inline constexpr std::size_t kUnwrittenGroupsEvictedOneIn = 10;

/// Member ids of one group that were handed out and not used yet: ten times what large groups have as members.
inline constexpr std::size_t kPendingMembersMax = 20'000;

/// Protocols of a classic member in a consumer group, each of which is compared with every member's. Clients offer up
/// to four.
inline constexpr std::size_t kMixedProtocolsMax = 64;

/// A member id is a string of the protocol.
inline constexpr std::size_t kMemberIdBytesMax = 32'767;

/// A member whose first JoinGroup waits has no id to send heartbeats with; its client is given up after so long, as in
/// Kafka.
inline constexpr std::chrono::minutes kNewMemberJoinMax{5};

/// Static members of whom none has joined again are looked at after their rebalance timeout, and not more often than
/// so: they may ask for a timeout of 0.
inline constexpr std::chrono::seconds kNobodyJoinedWaitMin{1};

/// Offsets that one step of their expiry removes, and groups that it looks at: some milliseconds of the lane.
inline constexpr std::size_t kOffsetsExpiredAtOnceMax = 1000;
inline constexpr std::size_t kGroupsLookedAtOnceMax = 1000;

/// The topics whose creation, deletion or growth is remembered. A group that has missed more changes than this since
/// its last heartbeat looks up all of its topics.
inline constexpr std::size_t kRecentTopicChangesMax = 4096;

/// Every record of a subscription's start repeats the group id, and one join can name 200,000 topics. A group with a
/// longer id gets no such records, so all of its partitions without an offset can raise an alert.
inline constexpr std::size_t kSubscriptionStartGroupIdBytesMax = 1024;
/// Subscriptions whose starts are requested from the leaders together.
inline constexpr std::size_t kSubscriptionStartsAtOnceMax = 2000;
/// The pause before a start that could not be recorded is tried again.
inline constexpr std::chrono::seconds kSubscriptionStartRetry{2};

}  // namespace braid::broker
