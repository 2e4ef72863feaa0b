#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// The times since a partition's last record that separate the activity classes. Coordinators' partitions and those
/// that were never written have a class each.
inline constexpr std::array<std::chrono::minutes, 5> kIdleTimeClassBounds{
    std::chrono::minutes{2}, std::chrono::minutes{10}, std::chrono::hours{1}, std::chrono::hours{6},
    std::chrono::hours{48}};

/// What a full socket does not take is copied into buffers of this size.
inline constexpr std::size_t kStreamSendBufferBytes = std::size_t{64} << 10;
/// A stream reads this much at once. A frame up to the second size gets its memory at once, with the third for the
/// start of the next one. The buffer for a larger frame grows as it arrives.
inline constexpr std::size_t kStreamReceiveBytes = std::size_t{256} << 10;
inline constexpr std::size_t kStreamFrameReservedBytesMax = std::size_t{2} << 20;
inline constexpr std::size_t kStreamNextFrameBytes = 4096;
/// A stream is not read while the lane has this much of it to process.
inline constexpr std::size_t kStreamReadAheadBytes = std::size_t{1} << 20;
/// No store accepts a larger batch. Memory is allocated only as the bytes arrive.
inline constexpr std::int32_t kStreamFrameBytesMax = (1 << 30) + 4096;
inline constexpr std::int32_t kStreamHelloBytesMax = 4096;
/// Accepted streams that have not identified themselves yet.
inline constexpr std::size_t kUnidentifiedStreamsMax = 256;

/// For connecting, and again for the peer's hello.
inline constexpr std::chrono::milliseconds kStreamConnectTimeout{5000};
/// The pause before an attempt to connect doubles between these. The first attempts also detect a killed peer.
inline constexpr std::chrono::milliseconds kStreamRedialMin{5};
inline constexpr std::chrono::milliseconds kStreamRedialMax{200};
/// The pause between two requests that test the connection to a peer, and their timeout. Coordinators move after 5 s
/// without a response at the earliest, so a second attempt can prevent that.
inline constexpr std::chrono::milliseconds kPeerProbeInterval{1000};
inline constexpr std::chrono::milliseconds kPeerProbeTimeout{2000};
/// A message for which the log had no space is offered again at the latest after this.
inline constexpr std::chrono::milliseconds kStreamStallRetry{100};
/// Truncating or resetting a log may block the lane. A stream that has done so for this long pauses, so that requests
/// are served and the lease is renewed while thousands of partitions are reset.
inline constexpr std::chrono::milliseconds kStreamSliceMax{10};
inline constexpr std::chrono::milliseconds kStreamSlicePause{1};

/// etcd lengthens shorter leases, and heartbeats are 500 ms apart.
inline constexpr std::chrono::milliseconds kPeerSilenceMin{3000};

/// After a metadata commit has failed.
inline constexpr std::chrono::milliseconds kProposalRetryPause{100};

/// For reading all replicas after recovery has found damage. Rebuilding an index can delay a read for minutes.
inline constexpr std::size_t kVerifyReadBytes = std::size_t{1} << 20;
inline constexpr std::chrono::milliseconds kVerifyRetryDelay{200};
inline constexpr int kVerifyRetriesMax = 3000;
inline constexpr std::chrono::seconds kVerifyProgressInterval{10};

/// Copies of logs and discarded records are read in chunks, and fsynced often enough that no fsync looks like a hang.
inline constexpr std::size_t kSideFileChunkBytes = std::size_t{1} << 20;
inline constexpr std::uint64_t kSideFileSyncBytes = std::uint64_t{16} << 20;
/// They leave this part of the volume free, up to the maximum.
inline constexpr std::uint64_t kSideFileHeadroomDivisor = 20;
inline constexpr std::uint64_t kSideFileHeadroomBytesMax = std::uint64_t{2} << 30;

/// The messages of all copies that are not written yet.
inline constexpr std::size_t kCopyBufferBytesMax = std::size_t{16} << 20;
inline constexpr std::size_t kConcurrentInstallsMax = 8;
inline constexpr std::chrono::milliseconds kCopyRetryDelay{100};
inline constexpr std::chrono::seconds kInstallSpaceWaitMax{30};
inline constexpr std::chrono::seconds kCopyProgressInterval{10};

/// The size of a shard's directory of discarded records. Only the operator deletes from it.
inline constexpr std::uint64_t kDiscardedBytesMax = std::uint64_t{1} << 30;
inline constexpr int kDiscardedRetriesMax = 300;

/// How often brokers tell each other about their clocks.
inline constexpr std::chrono::seconds kClockReportInterval{1};

/// Enough for two million partitions.
inline constexpr std::uint64_t kHighWatermarkFileBytesMax = std::uint64_t{64} << 20;

/// Configured intervals are kept within these, so that no timer spins or overflows.
inline constexpr std::chrono::milliseconds kReplicaIntervalMin{10};
inline constexpr std::chrono::milliseconds kReplicaIntervalMax{INT32_MAX};

}  // namespace braid::broker
