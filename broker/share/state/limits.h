#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Bounds of the share coordinator, with their reasons.
namespace braid::broker {

/// A request to another broker may take this much longer than that broker waits for its commit.
inline constexpr std::chrono::milliseconds kSharePeerMargin{1'000};

/// A call that found no coordinator is repeated until its deadline. The pause doubles between these two.
inline constexpr std::chrono::milliseconds kShareBackoffMin{10};
inline constexpr std::chrono::milliseconds kShareBackoffMax{250};

/// A heartbeat waits this long for the state of new partitions, so that its response can assign them.
inline constexpr std::chrono::milliseconds kShareInitializeWaitMax{2'000};

/// A partition of __share_group_state grows by this much between two trims: about 500 writes, and one read of a load.
inline constexpr std::int64_t kShareStateSlackBytes = std::int64_t{64} << 10;

/// What the deletion of one topic may cost a share group, in topics whose entries in its record are written again.
inline constexpr std::size_t kShareTopicsRewrittenPerDeletionMax = 256;

}  // namespace braid::broker
