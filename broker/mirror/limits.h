#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// A fetcher holds three responses at most: one arrives, one waits and one is appended.
inline constexpr std::int32_t kMirrorFetchBytes = 8 << 20;
inline constexpr std::int32_t kMirrorPartitionFetchBytes = 4 << 20;
/// With a rate limit, a response holds the bytes of this part of a second.
inline constexpr std::int64_t kMirrorFetchesPerSecond = 4;
/// Each leader of the source takes a thread.
inline constexpr std::size_t kMirrorFetchersMax = 256;
/// The lane serves other requests after appending this much.
inline constexpr std::size_t kMirrorAppendBytesPerTurn = 1 << 20;
/// Work for every partition of a fetcher, idle ones included, is done at most this often.
inline constexpr std::chrono::milliseconds kMirrorSweepInterval{200};
/// It also does after this many topics and partitions of a status report, which take about a millisecond. A worker
/// encodes a report with more topics.
inline constexpr std::size_t kMirrorReportedItemsPerTurn = 1000;
/// Between its status requests, a promotion pauses for this many times as long as the last one took, within the bounds.
/// A report costs the brokers time for each topic, which they need for the work that the promotion waits for.
inline constexpr double kMirrorPollPauseFactor = 3;
inline constexpr double kMirrorPollPauseSecondsMin = 0.1;
inline constexpr double kMirrorPollPauseSecondsMax = 5;
/// Appending waits this long for the followers to take the previous response, so that they stay in sync.
inline constexpr std::chrono::milliseconds kMirrorReplicationWait{1000};
/// After an error the source is asked again this soon. The pause doubles up to mirror.refresh.interval.ms.
inline constexpr std::chrono::milliseconds kMirrorRetryPause{100};
/// The source may ask for a pause because of its quotas.
inline constexpr std::chrono::milliseconds kMirrorThrottleMax{60'000};
/// One step of work against the source, such as listing its topics, or fetching the offsets of some groups.
inline constexpr double kMirrorStepSeconds = 30;
/// A request to another broker of this cluster, or a wait for its replicas.
inline constexpr std::chrono::milliseconds kMirrorPeerTimeout{5000};
/// Topics whose configuration one round reads, and that it creates. A response has some 2 KiB for each.
inline constexpr std::size_t kMirrorTopicsPerStep = 200;
/// Groups whose offsets are held at a time, and offsets in one commit, which must fit into a coordinator's batch.
inline constexpr std::size_t kMirrorGroupsPerStep = 1000;
inline constexpr std::size_t kMirrorOffsetsPerCommit = 100;
/// Groups whose configuration a periodic round reads, at some 2 KiB each, and that one metadata commit changes.
inline constexpr std::size_t kMirrorGroupConfigsPerRound = 200;
inline constexpr std::size_t kMirrorGroupConfigsPerCommit = 100;
/// A promotion asks for one refresh after another. They write an unchanged offset again at most this often.
inline constexpr std::int64_t kMirrorRenewAgeMsMin = 10'000;
/// The source's transactional ids that are copied. A listing of that many takes about 100 MiB.
inline constexpr std::size_t kMirrorTransactionalIdsMax = 1'000'000;
/// The ids of one DescribeTransactions request and their names. Storing them takes a few milliseconds of the lane.
inline constexpr std::size_t kMirrorTransactionsPerRequest = 2000;
inline constexpr std::size_t kMirrorTransactionRequestBytes = 512 << 10;
/// Between two listings of the transactional ids, which the source cannot page: 10 s for 100,000 ids.
inline constexpr std::chrono::microseconds kMirrorRestPerTransactionalId{100};
/// An unchanged copy is written again this often within transactional.id.expiration.ms, so it ages from the promotion.
inline constexpr std::int64_t kMirrorRenewalsPerExpiration = 100;
/// Braid's producer ids stay this far above the highest that it has seen of the source, which goes on issuing ids.
inline constexpr std::int64_t kMirrorProducerIdMargin = std::int64_t{1} << 30;
/// No cluster issues a higher id, but a client may put one into a batch. Following it would use up Braid's ids.
inline constexpr std::int64_t kMirrorProducerIdMax = std::int64_t{1} << 62;
/// The partitions that one metadata commit updates, which must fit into a request to etcd.
inline constexpr std::size_t kMirrorPartitionsPerCommit = 4096;
/// The ACLs, or the quotas, that are copied from a source.
inline constexpr std::size_t kMirrorAccessEntriesMax = 200'000;
/// One commit of them must fit into a quarter of the smallest log file.
inline constexpr std::size_t kMirrorAccessBytesPerCommit = 96 << 10;
/// Each new Allow is compared with the Deny ACLs that are not copied. If there are more, no Allow is copied.
inline constexpr std::size_t kMirrorHeldDeniesMax = 1000;
/// The ACLs and quotas that the log names as not copied.
inline constexpr std::size_t kMirrorLoggedSkipsMax = 100;
/// The source of a promoted topic counts as growing for this long after its end offsets have moved.
inline constexpr std::chrono::minutes kMirrorGrowingPeriod{10};
/// The log repeats that warning at most this often for each topic.
inline constexpr std::chrono::minutes kMirrorGrowthLogInterval{1};
/// A check takes at most this long. What it has not read by then is unknown.
inline constexpr std::int32_t kMirrorCheckTimeoutMsMax = 300'000;
/// The names for which a check asks, to learn whether the source hides some from the mirror's user.
inline constexpr std::size_t kMirrorProbedNamesMax = 200;
/// A check names this many items of each kind and status, and counts the others.
inline constexpr std::size_t kMirrorFindingsPerStatusMax = 20'000;
/// The source epochs that are kept of a partition. Older ones matter only if a failover drops unreplicated batches.
inline constexpr std::size_t kMirrorEpochsKept = 8;
/// After this many empty responses in a row, the offsets below a compacted partition's end count as removed.
inline constexpr int kMirrorEmptyFetches = 5;
/// That rule is not for brokers with this Fetch version: Braid, and Kafka from 4.1 on. Their cleaners keep a log's last
/// batch (KAFKA-17076), so an empty response has another cause, such as a lack of memory.
inline constexpr std::int16_t kFetchVersionKeepingLastBatch = 18;
/// The progress of a compacted partition is saved four times per delete.retention.ms, but not more often than this.
inline constexpr std::int64_t kMirrorSaveIntervalMsMin = 10'000;
/// A larger gap between two batches is taken for corruption. It bounds the gap batches that one response causes.
inline constexpr std::int64_t kMirrorGapOffsetsMax = std::int64_t{1} << 36;
/// The topic keys for which a difference from the source is logged. The source chooses their names.
inline constexpr std::size_t kMirrorLoggedKeysMax = 256;
/// Of an error message, parts of which the source chooses.
inline constexpr std::size_t kMirrorMessageBytesMax = 1000;
/// A promotion names this many items for each kind of notice, and counts the others.
inline constexpr std::size_t kMirrorNoticesPerKindMax = 1000;
/// Before a promotion, the source's end offsets must stand still for this long after the mirror has caught up.
inline constexpr double kMirrorQuietSeconds = 1;
/// A forced promotion waits this long for a last copy of the groups and transactional ids. The source may be lost.
inline constexpr double kMirrorForcedWaitSeconds = 10;

}  // namespace braid::broker
