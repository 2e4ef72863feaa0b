#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

/// Bounds of the transaction coordinator, with their reasons.
namespace braid::broker {

/// A request waits this long for a state change or a marker to be committed, well within a client's request timeout.
inline constexpr std::chrono::milliseconds kTransactionCommitTimeout{5'000};
/// A request to another broker may take a little longer than that broker waits.
inline constexpr std::chrono::milliseconds kTransactionPeerTimeout{6'000};

/// Markers are retried until they are written. The pause doubles between these two.
inline constexpr std::chrono::milliseconds kMarkerBackoffMin{10};
inline constexpr std::chrono::milliseconds kMarkerBackoffMax{500};

/// Partitions of one transaction. Every state change writes all of them again.
inline constexpr std::size_t kTransactionPartitionsMax = 100'000;

/// Transactions that one tick aborts, or ids that it expires: a few milliseconds of the lane.
inline constexpr std::size_t kTransactionsPerTickMax = 1000;

/// On the partition layout, a trim of __transaction_state takes an fsync of its own, for which all writes wait. This
/// allows about a hundred transactions between two trims, and a load still takes one read.
inline constexpr std::int64_t kPartitionLayoutSlackBytes = std::int64_t{64} << 10;

/// After a failover, most open transactions end within this time, and no coordinator has to be asked about them.
inline constexpr std::chrono::milliseconds kHangingCheckDelayInCluster{1'000};
/// The pause between two checks of transactions that may hang doubles up to this.
inline constexpr std::chrono::milliseconds kHangingCheckIntervalMax{5'000};
/// All partitions are searched this often for transactions that have been idle for this long.
inline constexpr std::chrono::milliseconds kHangingScanInterval{60'000};
/// A coordinator proves its leadership by writing the state of this transactional id again, which is a tombstone.
inline constexpr std::string_view kLeadershipProbeId = "__braid_leadership_probe";

/// Kafka counts a transaction as late this long after transaction.max.timeout.ms.
inline constexpr std::chrono::milliseconds kLateTransactionMargin{300'000};

}  // namespace braid::broker
