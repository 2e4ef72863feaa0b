#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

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
/// A client that has closed its side may still be reading, or may be gone. Its connection stays open this long for the
/// next response, which is the clients' default request.timeout.ms.
inline constexpr std::chrono::seconds kHalfClosedWaitMax{30};

/// While more than half of the fetch memory is in use, a response gives its part back this long after its socket was
/// first full, or after the shorter time while fetches wait in vain.
inline constexpr std::chrono::milliseconds kSpillDelay{500};
inline constexpr std::chrono::milliseconds kSpillDelayWhileShort{10};
/// Each time that fast clients have returned this much by reading, waiting fetches are taken to advance for another
/// kSpillDelayWhileShort, up to the maximum. It is what one of them queues for.
inline constexpr std::size_t kReturnedBytesPerSpillDelay = std::size_t{1} << 20;
inline constexpr std::chrono::milliseconds kSpillPostponementMax{100};
inline constexpr std::chrono::seconds kSpillRetryDelay{1};
/// A connection may keep this much fetch memory, because a block of the spill file would cost more.
inline constexpr std::size_t kStalledFetchBytesIgnored = 4096;

/// The spill file is allocated and read back in blocks.
inline constexpr std::size_t kSpillBlockBytes = std::size_t{64} << 10;
inline constexpr std::uint64_t kSpillBytesMax = std::uint64_t{4} << 30;
/// Of the space that would be free without it, the file leaves this part to the log, and at least the minimum. That is
/// more than a store's released reserve and its margin.
inline constexpr std::uint64_t kSpillLeftSpaceDivisor = 4;
inline constexpr std::uint64_t kSpillLeftBytesMin = std::uint64_t{80} << 20;
/// The free space is measured again before a log that grows at this rate can have taken what is spare.
inline constexpr std::uint64_t kSpillCompetingBytesPerMs = std::uint64_t{2} << 20;
inline constexpr std::chrono::milliseconds kSpillSpaceCheckIntervalMin{10};
inline constexpr std::chrono::milliseconds kSpillSpaceCheckIntervalMax{1000};
/// The file is at most this many times the size of its blocks in use. A tighter file would move blocks more often.
inline constexpr std::size_t kSpillSizeFactorMax = 2;
/// While a socket takes all that was read back, each read doubles up to this, because it costs rounds of the loop.
inline constexpr std::size_t kSpillLoadedBlocksMax = 16;

/// TLS keeps the encrypted copy of a write while the socket is full. Writes are this small while fetch memory is
/// scarce.
inline constexpr std::size_t kScarceTlsWriteBytesMax = std::size_t{32} << 10;

/// While fetches wait and the spill file is unavailable, a client is disconnected if it would need longer than this for
/// the rest of its response.
inline constexpr std::chrono::milliseconds kSlowReaderTimeLeftMax{500};
/// Its rate is measured for the maximum divided by the number of waiting fetches, so that dozens of slow clients in the
/// line for memory delay a prompt one by less than a second.
inline constexpr std::chrono::milliseconds kSlowReaderMeasurementMax{120};
inline constexpr std::chrono::milliseconds kSlowReaderMeasurementMin{20};

/// When fetches have waited for memory this long, the broker warns. A spill that takes this long counts as hung.
inline constexpr std::chrono::seconds kFetchMemoryExhaustedAfter{2};
inline constexpr std::chrono::minutes kFetchMemoryLogInterval{1};

/// A write of this much of a response counts as activity for the idle timeout. A kernel frees more than that at a time.
inline constexpr std::size_t kResponseProgressBytesMin = 1024;

/// While request memory is short, other brokers' requests may exceed it by this much, and do not queue. Their first
/// bytes are read without any memory, to find out whose request it is.
inline constexpr std::size_t kPeerRequestReserveBytes = std::size_t{16} << 20;
inline constexpr std::size_t kUnreservedHeadBytes = 1024;

/// In a cluster, clients leave a third of the connections that the process can have to other brokers and etcd: half
/// for those that it accepts, and half for those that it opens. The maximum is enough for full pools to 16 peers.
inline constexpr std::int64_t kPeerDescriptorsDivisor = 3;
inline constexpr std::int64_t kPeerDescriptorsMax = 2100;

/// Beyond kReservedDescriptors: the files of each further data directory, and the connections to an object store or
/// to a mirror's source. Together they take at most half of what clients could have.
inline constexpr std::int64_t kDescriptorsPerFurtherDirectory = 50;
inline constexpr std::int64_t kDescriptorsPerRemoteService = 64;

/// When the inter-broker listener has no descriptor for a waiting connection, each loop closes up to this many that
/// have been idle for this long. A client that is about to send a request is left alone.
inline constexpr std::size_t kEvictedConnectionsMax = 32;
inline constexpr std::chrono::seconds kEvictionIdleMin{2};
/// A forced shutdown logs this many open connections of each loop.
inline constexpr std::size_t kLoggedUndrainedConnectionsMax = 10;

/// Connections that a listener accepts in one round of its loop, which may take milliseconds under load.
inline constexpr int kAcceptsPerRoundMax = 32;

/// Clients can leave requests behind and connect again. With this many jobs queued on the lane, they are not accepted.
inline constexpr std::size_t kLaneBacklogMax = 100'000;

/// When clients are made to reconnect, a younger connection is spared, so that it can log in and be served.
inline constexpr std::chrono::seconds kReconnectAgeMin{1};

/// Attempts to find a free port that all addresses of a host name have in common.
inline constexpr int kFreePortAttemptsMax = 10;

/// Incomplete requests of one loop's unauthenticated connections. They are kept out of queued.max.request.bytes, so
/// that they cannot make authenticated clients wait. Beyond the total, a connection above its own share is closed.
inline constexpr std::size_t kLoginBytesPerLoop = 16 * 1024 * 1024;
inline constexpr std::size_t kLoginBytesPerConnection = 16 * 1024;

}  // namespace braid::broker
