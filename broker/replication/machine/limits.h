#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// How often a replica that waits for a timeout is examined. Others are never examined.
inline constexpr std::chrono::milliseconds kReplicaTick{200};
/// More replicas than this take turns, so that the CPU time of a failover grows only linearly with their number.
inline constexpr std::size_t kReplicasPerTickMax = 4096;
/// After a stream has opened or closed, one flush examines this many of the affected replicas, in a few milliseconds.
inline constexpr std::size_t kReplicasReviewedPerFlushMax = 1024;

/// How long to wait before repeating a proposal, a failed session or a failed read.
inline constexpr std::chrono::milliseconds kReplicaRetryDelay{500};

/// How often a follower in a full data directory asks for its leader's log start.
inline constexpr std::chrono::milliseconds kFullFollowerPollInterval{1'000};

/// The pause after a copy has run out of space doubles up to this, because each attempt reads the leader's log again.
inline constexpr std::chrono::milliseconds kCopySpaceWaitMax{60'000};

/// While appends are stopped for a planned change, a follower that lags for so long leaves the ISR.
inline constexpr std::chrono::milliseconds kDrainLagTimeMax{5'000};

/// Under constant load a follower may always be just behind the high watermark, and never join the ISR. The high
/// watermark therefore waits for it, for at most kJoinWaitMax in each kJoinWaitInterval.
inline constexpr std::chrono::milliseconds kJoinWaitMax{100};
inline constexpr std::chrono::milliseconds kJoinWaitInterval{5'000};
/// If a stopping member waits for the follower to replace it, the wait is longer by this multiple of its latency.
inline constexpr int kJoinWaitLatencies = 3;

/// An idle stream carries this many heartbeats within its timeout.
inline constexpr int kHeartbeatsPerStreamTimeout = 4;
inline constexpr std::chrono::milliseconds kHeartbeatIntervalMax{500};

/// A silent broker counts as lost this much later. It covers the expiry of a lease, and a commit to etcd.
inline constexpr std::chrono::milliseconds kSilenceGraceMax{2'000};
/// A broker is overdue, long before it counts as silent, when this many of its heartbeats are missing.
inline constexpr int kOverdueHeartbeats = 2;
/// A broker that is overdue everywhere is presumed dead until this long after its last message. If it has not been
/// fenced by then, it holds a lease or etcd is down, and clients may as well try it.
inline constexpr std::chrono::seconds kPresumedDeadTimeMax{10};
/// A leader that resigned in `majority` delays its vote for this long.
inline constexpr std::chrono::milliseconds kAbstentionTime{5'000};
/// A broker that reaches some others cannot know whether its successors reach each other. It resigns from a partition
/// at most this often, unless it has led it with a quorum in between.
inline constexpr std::chrono::seconds kResignationInterval{60};

/// A wait for the log is slow if it is this long, and this many times as long as on another broker. Below it, an
/// election would cost clients more than it saves. A log that is already slow must get below half of either.
inline constexpr std::chrono::milliseconds kSlowLatencyMin{250};
inline constexpr int kSlowLatencyFactor = 4;
/// One pause of a disk is no reason to leave: it takes this many slow waits, or one less if they last twice as long.
inline constexpr int kSlowWaitsMin = 3;
/// The time in slow waits is forgotten this many times more slowly than it adds up.
inline constexpr int kSlowTimeDecayDivisor = 4;
/// In multiples of ReplicatorSettings::slow_time: a slow log must work normally for the first, which doubles up to the
/// second if it becomes slow again within the third.
inline constexpr int kSlowHoldMin = 5;
inline constexpr int kSlowHoldMax = 100;
inline constexpr int kSlowMemory = 200;
/// In the same unit. A slow broker registers as impaired only after this, so that its hand-overs need not wait for it
/// to store that change.
inline constexpr int kSlowImpairmentDelay = 3;
/// A broker reports its longest wait of one to two such periods. A report is valid for one.
inline constexpr std::chrono::seconds kLatencyPeriod{3};
/// A slow log that has had only quick waits for this long reports those instead, although it still counts as slow.
inline constexpr std::chrono::milliseconds kQuickAgainTime{500};

/// A slow broker takes long to store metadata, so it gets this multiple of the usual time before it counts as outdated.
inline constexpr int kSlowGraceFactor = 10;
/// In multiples of ReplicatorSettings::silence_max: a broker that has handed over because of a broken link takes no
/// partition from a leader that works for this long, since packet loss makes links fail and recover within seconds. It
/// adds the second value to the number of unreachable leaders that it reports, so that others are preferred.
inline constexpr int kRouteHoldDown = 10;
inline constexpr int kHeldDownLeaders = 1 << 20;

/// In heartbeats: the time in which a stall reaches an idle peer, and the stall of its probe is reported back.
inline constexpr int kStallReportHeartbeats = 5;
/// In heartbeats: disks that have stalled together may recover this far apart.
inline constexpr int kStallRecoveryHeartbeats = 2;

/// Chunks of copies are queued at a log while it stores each within this, plus a little over twice the time for a chunk
/// alone, which may have to wait for the fsync before its own. So a queue grows only where latency limits the disk.
inline constexpr std::chrono::milliseconds kCopyWaitMax{50};
inline constexpr double kCopyWaitFactor = 2.25;
/// That many chunks fill replication's own share of the default write buffer.
inline constexpr std::size_t kCopyWindowMax = 8;
/// A chunk is acknowledged after this at the latest, because the peer's next one may be for other logs.
inline constexpr std::chrono::seconds kChunkAckDelayMax{10};
/// A stream may wait this long for a log that has no space, and for a fifth of the time in the long run. The replica
/// then pauses, so that the other messages get through.
inline constexpr std::chrono::milliseconds kStreamBlockMax{100};
inline constexpr int kStreamBlockDecayDivisor = 4;
inline constexpr std::chrono::milliseconds kSessionPause{200};

/// A broker whose metadata may be outdated makes its clients reconnect after the first time, and then at intervals.
/// The first few are short, because the other brokers may still be electing, and a client may need two attempts.
inline constexpr std::chrono::seconds kFirstReconnectDelay{1};
inline constexpr std::chrono::seconds kEarlyReconnectInterval{2};
inline constexpr int kEarlyReconnects = 4;
inline constexpr std::chrono::seconds kReconnectInterval{4};

/// Bounds the work of planning one catch-up read.
inline constexpr std::size_t kChunkPartitionsMax = 256;

/// Throttled traffic is sent in small chunks, so that it is spread evenly.
inline constexpr std::size_t kThrottledChunkBytesMax = 256 << 10;
inline constexpr int kThrottledChunksPerSecond = 10;

/// A batch far above the throttled rate pauses catch-up for at most this long, the length of Kafka's quota window.
inline constexpr std::chrono::seconds kThrottlePauseMax{11};

}  // namespace braid::broker
