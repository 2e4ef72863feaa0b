#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// Concurrent requests to one broker, each on its own connection. Further requests wait for one to finish.
inline constexpr std::size_t kPeerRequestsMax = 64;

/// Concurrent requests of one PeerBatcher to one broker. Further jobs queue, and share the next request.
inline constexpr std::size_t kPeerBatchesMax = 8;
/// Jobs in one such request.
inline constexpr std::size_t kPeerBatchJobsMax = 256;

/// A response from another broker. Records do not travel in these.
inline constexpr std::int32_t kPeerResponseBytesMax = 64 * 1024 * 1024;

/// A pooled connection is closed after it has been idle for this time, which is below the default
/// connections.max.idle.ms. One in use is kept, because a broker at its connection limit would not accept another.
inline constexpr std::chrono::milliseconds kPeerConnectionIdleMax = std::chrono::minutes(5);

/// After a failover, a call to the old leader ends at this age instead of at its timeout. A broker that is reachable
/// responds sooner, so a planned change of leaders fails no call.
inline constexpr std::chrono::milliseconds kReplacedLeaderGrace{500};
/// That also applies to the calls that begin within this time, unless the broker responds: they may have been queued.
inline constexpr std::chrono::milliseconds kReplacedLeaderDoubt{2000};

/// How long a silent peer can keep a new broker unready, if no other peer has accepted its login.
inline constexpr std::chrono::milliseconds kLoginCheckTimeout{3000};
/// The pause before a failed login of that check is repeated.
inline constexpr std::chrono::milliseconds kLoginCheckRetry{1000};

/// The longest pause between two looks at the result of a Kerberos step on another thread.
inline constexpr std::chrono::milliseconds kKerberosPollMax{32};

}  // namespace braid::broker
