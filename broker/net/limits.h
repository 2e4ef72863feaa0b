#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// Once this much of a frame has arrived, a rest of up to the producers' default request size is allocated at once.
/// Doubling the buffer would copy every byte of a bulk Produce request about twice.
inline constexpr std::size_t kBulkFrameBytesMin = std::size_t{32} << 10;
inline constexpr std::size_t kBulkFrameRestBytesMax = std::size_t{1} << 20;

/// After a frame of kBulkFrameBytesMin, the next read takes only this much. The rest of another such frame then goes
/// straight into its own buffer.
inline constexpr std::size_t kBulkFrameHeadBytes = 1024;

/// After a request has been parked for this long, the broker checks whether its client has hung up. The delay lets
/// acks=0 writes behind a short request take effect although their client has already left.
inline constexpr std::chrono::seconds kParkedHangupCheckAfter{3};

/// Attempts to find a free port that all addresses of a host name have in common.
inline constexpr int kFreePortAttemptsMax = 10;

/// Incomplete requests of one loop's unauthenticated connections. They are kept out of queued.max.request.bytes, so
/// that they cannot make authenticated clients wait. Beyond the total, a connection above its own share is closed.
inline constexpr std::size_t kLoginBytesPerLoop = 16 * 1024 * 1024;
inline constexpr std::size_t kLoginBytesPerConnection = 16 * 1024;

}  // namespace braid::broker
