#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Every bound of broker/ that is no configuration key, with its reason. The group coordinator's are in
/// broker/coordinator/groups/limits.h.
namespace braid::broker {

// -- broker

/// A failed disk ends the process so much later: the refusals that wait for it have left by then.
inline constexpr std::int64_t kFailureDrainMs = 200;

/// Timers that come so late tell of a process that was away; then they wait, once, until what lies in sockets is read.
inline constexpr std::chrono::milliseconds kTimersLateMin{100};

// -- tools/cli

/// From this size on a block goes back to the system when it is freed. Else the heap of each loop keeps what large
/// requests once took there.
inline constexpr int kMappedBlockBytesMin = 256 * 1024;

// -- broker/config

/// A properties file with all keys and a comment for each is 60 KiB; anything far above is the wrong file.
inline constexpr std::size_t kConfigFileBytesMax = 1024 * 1024;

/// Bytes of one key, value or name that a message about the configuration shows: a line of a terminal or two. The value
/// itself may be the whole file.
inline constexpr std::size_t kShownBytesMax = 200;

/// Problems that are listed, and notices: a file that gives every key of the table stays below. More means the wrong
/// file, of which the first lines say enough.
inline constexpr std::size_t kConfigProblemsMax = 100;
inline constexpr std::size_t kConfigNoticesMax = 500;

// -- broker/net

/// Descriptors that no client's connection may take: without them the storage can't open its files, and fails. It has
/// some 50 open (kOpenQueueFilesMax, kOpenLogFilesMax), and the HTTP listener 64. Each loop has three more.
inline constexpr std::int64_t kReservedDescriptors = 150;
inline constexpr std::int64_t kDescriptorsPerLoop = 3;

/// While memory for requests is short, a request that has its memory must come at this rate on average once it is so
/// old, or its connection is closed: others wait for that memory. Answers to fetches must leave as fast. A line of half
/// a Mbit/s is fast enough.
inline constexpr std::int64_t kShortMemoryGraceMs = 10'000;
inline constexpr std::int64_t kShortMemoryBytesPerSecond = 64 * 1024;

/// What a loop reads from a socket at once: the frames of most turns fit, and one buffer serves all of its connections.
inline constexpr std::size_t kReceiveScratchBytes = 64 * 1024;

/// First own memory of a connection for a frame that came in part. It then grows with what was received.
inline constexpr std::size_t kReceiveFirstBytes = 4 * 1024;

/// What a request costs from its start until its response is sent, besides its frame, its handler's state and its
/// response: a slot in the reply queue, which is at least a quarter full, and its entries in the lane's queues.
inline constexpr std::size_t kRequestOverheadBytes = 1024;

/// The memory of one connection's requests in flight, at which it is no longer read. librdkafka sends a request for
/// each partition and does not limit their number; this allows some 6,000 with a record of 1 KiB, or 16 bulk requests.
inline constexpr std::size_t kPipelineBytesPerConnection = std::size_t{16} << 20;

/// A connection with more requests in flight than this has a deep pipeline. The deep pipelines of a loop share
/// kPipelineBytesPerLoop, and each takes at most half of what the others leave. Shallow ones never wait for them.
inline constexpr std::size_t kShallowPipelineRequestsMax = 64;
inline constexpr std::size_t kPipelineBytesPerLoop = 2 * kPipelineBytesPerConnection;

/// The memory of one connection's finished responses, at which it is no longer read until the client has taken some.
/// One response may be larger. This bounds what a slow reader can gather.
inline constexpr std::size_t kReplyBytesQueuedMax = 1024 * 1024;

/// Replies that one writev sends: what Asio passes on at most (the kernel takes 1,024).
inline constexpr std::size_t kGatheredRepliesMax = 64;

/// Pause before the next accept when descriptors or memory ran out; trying at once would only burn the processor.
inline constexpr std::int64_t kAcceptPauseMs = 100;

/// A closed connection whose client has not confirmed all replies is kept for so long, what it sends is dropped, and
/// looked at at least so often: time for the 100 KiB that a kernel holds on a line of 30 kbit/s.
inline constexpr std::int64_t kCloseLingerMsMax = 30'000;
inline constexpr std::int64_t kClosePollMsMax = 100;

/// How often a loop looks for connections whose deadline has passed: a quarter of the shortest deadline, within these.
inline constexpr std::int64_t kSweepPeriodMsMin = 20;
inline constexpr std::int64_t kSweepPeriodMsMax = 1000;

// -- broker/net, the HTTP listener

/// Connections at a time: some Prometheus servers, dashboards and probes. A further connection replaces the one that
/// has been idle for the longest time.
inline constexpr std::size_t kHttpConnectionsMax = 64;

/// Request line and headers: what web servers commonly take. No request here has a body.
inline constexpr std::size_t kHttpHeaderBytesMax = 8 * 1024;

/// How long a connection may be quiet, or take to send a request; a monitor that asks less often connects again.
inline constexpr std::int64_t kHttpReadMs = 15'000;

/// How long a response may wait for its reader in total: 10 MiB on a line of 3 Mbit/s.
inline constexpr std::int64_t kHttpWriteMs = 30'000;

// -- broker/api

/// Replies that a thread keeps to be filled again, and the most that one of them may hold on to.
inline constexpr std::size_t kRecycledRepliesMax = 64;
inline constexpr std::size_t kRecycledReplyBytesMax = 16 * 1024;

/// A compressed batch above this is unpacked and checked by a worker: it would hold up a loop for a millisecond and
/// more. Below it the way there and back costs as much as the work.
inline constexpr std::size_t kCompressedOnLoopBytesMax = 64 * 1024;

/// The smallest share of the fetch memory that a fetch is offered while any is left.
inline constexpr std::size_t kFetchShareBytesMin = 64 * 1024;

/// A fetch that waits longer looks so often whether its client is still there: it may ask for weeks, and leave.
inline constexpr std::int64_t kFetchClientLookMs = 5'000;

/// Fetches in line for that memory, those that were answered meanwhile too; more wait for their time to be over.
inline constexpr std::size_t kFetchesInLineMax = 10'000;

/// What one request makes, alters or deletes at the same time, topics mostly: they share a sync. Of small topics that
/// is some milliseconds of the lane.
inline constexpr std::size_t kTogetherMax = 100;

/// What a look-up by time reads at once: a few batches around the place that the index names.
inline constexpr std::size_t kTimeLookupReadBytes = 64 * 1024;

/// Kept of a client's software name and version, each; they are for metrics and logs.
inline constexpr std::size_t kSoftwareNameBytesMax = 64;

// -- broker/metadata

/// What the metadata log is read by at a start, and the most that one decision may write: 100,000 records of a new
/// configuration are 10 MiB.
inline constexpr std::size_t kMetadataReadBytes = 1024 * 1024;
inline constexpr std::size_t kMetadataBatchBytesMax = std::size_t{16} << 20;

/// The metadata log is written anew when so much was added, and twice what is alive: a start reads a few MiB.
inline constexpr std::int64_t kMetadataCompactionBytesMin = std::int64_t{1} << 20;
inline constexpr std::size_t kMetadataRecordsAtOnceMax = 1000;

/// Partitions of one topic: ten times what a large cluster has in all, and each takes some 500 bytes of memory.
inline constexpr std::int32_t kPartitionsPerTopicMax = 100'000;

// -- broker/partition

/// How long a start waits for queues that are built anew, so that retries are known: at 0.7 GB/s for 80 GB of log. On a
/// full disk they are not built at all, and some producers unknown are better than no broker.
inline constexpr std::chrono::minutes kQueueRebuildWaitMax{2};

/// Producers that one partition remembers; a batch of one that was forgotten is taken like a new one's. 300 bytes each.
inline constexpr std::size_t kProducersPerPartitionMax = 100'000;

// -- broker/observe

/// Pairs of client software and version that have a line of their own on the metrics page: clients choose them. The
/// others are summed up.
inline constexpr std::size_t kClientSoftwareMax = 100;

/// Log lines of one kind from one loop: this many at once, then so many a second. A flood of bad frames stays readable
/// and costs no disk.
inline constexpr std::int64_t kLogBurstLines = 10;
inline constexpr std::int64_t kLogLinesPerSecond = 1;

/// Log lines that wait for standard error; more are counted and left out. All that a start can say, every problem and
/// notice of its configuration, fits.
inline constexpr std::size_t kLogQueuedBytesMax = 1024 * 1024;

/// How long the end of the program waits for standard error to take what is queued: enough for a busy reader; one that
/// is stuck must not hold up a restart.
inline constexpr std::int64_t kLogFlushMsMax = 1000;

}  // namespace braid::broker
