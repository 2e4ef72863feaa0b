#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <unordered_map>

#include "broker/replication/machine/limits.h"
#include "broker/replication/machine/log_latency.h"
#include "broker/replication/machine/metadata_freshness.h"
#include "broker/replication/machine/peer_contacts.h"
#include "broker/replication/machine/tracked_replica.h"
#include "broker/replication/protocol/recovery_rules.h"

namespace braid::broker {

/// A time as in DiskLatencies, and the lower of two such ages.
std::int32_t to_latency_ms(std::optional<std::chrono::nanoseconds> latency);
std::int32_t lower_age_ms(std::int32_t first_ms, std::int32_t second_ms);

/// A broker's replicas, and what each of them is waiting for. An idle replica is in no list and costs no time.
class ReplicaTable {
 public:
  enum class List : std::uint8_t {
    kChanged,  // to be examined in the next flush
    kTimed,    // at the next tick
    kBlocked,  // when the log has progressed
    kReview,   // an event has affected all replicas, of which each flush examines a part
  };
  struct KeyHash {
    std::size_t operator()(const ReplicaKey& key) const noexcept;
  };
  using Replicas = std::unordered_map<ReplicaKey, TrackedReplica, KeyHash>;

  Replicas& all() { return replicas_; }
  TrackedReplica* find(const ReplicaKey& key);

  /// Adds the replica unless it is in the list already.
  void push(List list, TrackedReplica& replica);
  /// Returns null if the list is empty.
  TrackedReplica* pop(List list);
  bool empty(List list) const { return lists_[static_cast<std::size_t>(list)].empty(); }
  void changed(TrackedReplica& replica) { push(List::kChanged, replica); }
  /// Moves a list's first replicas to kChanged.
  void wake(List list, std::size_t count_max = SIZE_MAX);

  /// Queues the replica in its activity class until its proposal is taken, unless it is queued already.
  void push_proposer(TrackedReplica& replica, const ReplicatorHost& host);
  /// Takes from each activity class in turn. Returns null if no replica is queued.
  TrackedReplica* pop_proposer();
  bool has_proposers() const;

  /// Records that the log is corrupt at `offset`. Returns false if damage at or below it is already known.
  bool note_damage(TrackedReplica& replica, storage::Offset offset);

  /// From now on only the waits that follow make the replica durable.
  void forget_durability(TrackedReplica& replica);
  /// Raises `durable_end` to the replica's current end once the log is as durable as the partition requires.
  /// `shared_bytes` is the size of the batch if a quick broker is writing it too, and otherwise 0.
  void await_write(TrackedReplica& replica, storage::LogPosition position, std::size_t shared_bytes);
  /// The same once the log is fsynced. It then also sets `synced` if `completes_term` is true.
  void await_fsync(TrackedReplica& replica, storage::LogPosition position, bool completes_term);
  void progressed(storage::LogPosition written, storage::LogPosition synced);
  /// Ends the waits whose positions were reached.
  void release_waits();
  /// Whether the log is written, or with `fsync` fsynced, up to the position.
  bool has_reached(storage::LogPosition position, bool fsync);
  /// LogLatency::may_be_slow() for the same waits.
  bool may_be_slow(storage::LogPosition position, bool fsync);
  bool has_several_logs() const { return logs_.size() > 1; }

  /// Times the waits of each log. Returns whether a log has become slow or slower, or has recovered.
  bool time_waits(std::chrono::nanoseconds elapsed, const LogLatency::Peers& writes, const LogLatency::Peers& fsyncs,
                  const ReplicatorSettings& settings);
  /// The longest waits of all logs, and the latest.
  DiskLatencies latencies() const;
  bool has_slow_log() const;
  /// 0 unless the replica's log is slow at what the partition waits for, which is either writes or fsyncs.
  std::int32_t slow_latency_ms(const TrackedReplica& replica) const;

 private:
  struct Wait {
    ReplicaKey key;
    bool completes_term = false;
    std::uint64_t generation = 0;
    storage::Offset end;
    storage::LogPosition position;
    std::int64_t shared_bytes = 0;  // LogWaits::shared_bytes up to `position`
  };
  struct WaitQueue {
    std::deque<Wait> waits;  // bounded by the log's own limit on writes in progress
    storage::LogPosition reached;
    LogLatency latency;
    storage::LogPosition timed;  // where the wait that is being timed began, and the shared bytes up to there
    std::int64_t timed_shared_bytes = 0;

    /// Describes the wait that is being timed, and begins the next one if it has ended.
    LogLatency::Sample sample(std::int64_t minor_bytes);
  };

  struct LogWaits {
    WaitQueue writes;
    WaitQueue fsyncs;
    std::int64_t shared_bytes = 0;  // of all batches so far
  };

  TrackedReplica* pop_from(std::deque<ReplicaKey>& keys, std::uint8_t bit);
  LogWaits& log_of(storage::LogPosition position);
  void release(WaitQueue& queue);

  Replicas replicas_;
  std::array<std::deque<ReplicaKey>, 4> lists_;
  std::array<std::deque<ReplicaKey>, kActivityClasses> proposers_;
  std::size_t next_class_ = 0;
  std::deque<LogWaits> logs_;  // by number
  std::uint64_t last_generation_ = 0;
};

/// What the parts of a Replicator share.
struct ReplicatorContext {
  struct Peer {
    BrokerEpoch epoch = 0;
    bool heard = true;  // since the last flush
    protocol::Instant heard_at = {};
    protocol::Instant heartbeat_at = {};
    bool is_blocked = false;                // its latest message waits for space in a log
    bool was_blocked = false;               // at the last flush
    std::chrono::nanoseconds blocked = {};  // see kStreamBlockMax
    std::optional<StreamStatus> status = {};
    protocol::Instant status_at = {};
    bool writes_quickly = false;  // it is much faster than this broker, or too fast for that to matter
    bool fsyncs_quickly = false;
  };

  const BrokerId self;
  const BrokerEpoch epoch;
  ReplicaLogs& logs;
  ReplicaFiles& files;
  ReplicatorHost& host;
  const BrokerStatuses& brokers;
  ReplicatorSettings settings = {};
  ReplicaTable table = {};
  std::map<BrokerId, Peer> peers = {};  // those with a stream
  PeerContacts contacts = {};
  MetadataFreshness freshness = {};
  protocol::Instant now = {};         // of the latest flush
  protocol::Instant held_until = {};  // see kRouteHoldDown

  std::chrono::milliseconds heartbeat_interval() const {
    const auto timeout = std::min(settings.stream_timeout, settings.silence_max);
    return std::min(timeout / kHeartbeatsPerStreamTimeout, kHeartbeatIntervalMax);
  }

  /// Whether a replica should keep its vote, because an intact one may be about to return.
  bool withholds_vote(const TrackedReplica& replica) const;

  /// Whether another member of the ISR shows that a healthy disk can keep up with this partition's batches.
  bool has_quick_member(const PartitionState& state) const {
    return std::ranges::any_of(peers, [&](const auto& each) {
      return (state.fsync ? each.second.fsyncs_quickly : each.second.writes_quickly) &&
             has_broker(state.isr, each.first);
    });
  }

  void publish(TrackedReplica& replica, ReplicaWatermarks watermarks) const {
    watermarks.purge_limit = purge_limit(replica.state, watermarks.fully_replicated, brokers);
    if (watermarks == replica.watermarks) return;
    replica.watermarks = watermarks;
    host.watermarks_changed(replica.key, watermarks);
  }
};

}  // namespace braid::broker
