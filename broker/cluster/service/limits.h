#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// etcd grants leases of at least 2 s by default, and looks for expired ones twice a second.
inline constexpr std::chrono::seconds kLeaseExpirySlack{3};
/// The lane renews its lease at least four times per session timeout, so after a third of it the lane is late.
inline constexpr int kLateRenewalDivisor = 3;
/// A lane that has not run for this many session timeouts counts as hung, and its lease is left to expire.
inline constexpr int kLaneStallSessionsMax = 3;
/// Each fenced broker adds a condition to the transaction, and etcd allows 128.
inline constexpr std::size_t kBrokersFencedAtOnceMax = 64;
/// How often a stopping broker checks whether it has handed over all partitions. A check may visit every partition, so
/// the interval grows with their number.
inline constexpr std::chrono::milliseconds kHandOverCheckInterval{20};
inline constexpr std::chrono::microseconds kHandOverCheckIntervalPerPartition{2};

/// A broker gives up its lease for a late hand-over only if it waits this many times as long for its disk as any peer.
inline constexpr int kLateHandOverWaitFactor = 4;

}  // namespace braid::broker
