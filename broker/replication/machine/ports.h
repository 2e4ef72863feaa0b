#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/replication/protocol/safety_rules.h"
#include "broker/replication/protocol/stream_message.h"
#include "protocol/base/result.h"
#include "storage/types.h"

/// What the Replicator needs from its surroundings. No function here may call back into the Replicator, except
/// role_changed() and watermarks_changed().
namespace braid::broker {

struct ReplicatorSettings {
  std::chrono::milliseconds lag_time_max{30'000};    // replica.lag.time.max.ms
  std::chrono::milliseconds stream_timeout{10'000};  // a stream that is silent for so long is closed
  std::chrono::milliseconds voter_wait{5'000};       // replica.election.wait.ms
  std::chrono::milliseconds silence_max{3'000};      // broker.session.timeout.ms; see PeerContacts
  std::chrono::milliseconds slow_time{3'000};        // disk.stall.timeout.ms; see LogLatency
  std::int64_t leader_bytes_per_second = 0;          // leader.replication.throttled.rate; 0: unlimited
  std::int64_t follower_bytes_per_second = 0;        // follower.replication.throttled.rate; 0: unlimited
  std::size_t unsent_bytes_max = 16 << 20;           // above it, a slow peer is served from the log instead
  std::size_t chunk_bytes_max = 2 << 20;             // the most catch-up traffic of a class ahead of a live batch
  std::int64_t minor_bytes = 64 << 10;               // so few bytes, whatever they are, excuse no slow wait
};

/// The classes take turns in proposing, so that a partition in use does not queue behind thousands of idle ones.
inline constexpr std::size_t kActivityClasses = 8;
/// The first classes are those of partitions that clients are probably waiting for.
inline constexpr std::size_t kBusyActivityClasses = 3;

struct CatchUpRange {
  ReplicaKey key = {};
  storage::Offset from = {};
  storage::Offset end = {};  // everything below it is written
};

/// The outcome of reading a CatchUpRange. After an error or an exhausted budget it is empty and not complete.
struct CatchUpBatches {
  std::vector<ReplicaBatch> batches = {};  // the first may begin before `from`
  bool complete = false;                   // the range has no further batch
};

/// A broker with several stores has several logs, which advance independently. The Replicator sees their positions with
/// the log's number in the top byte, and compares only those of the same log.
inline constexpr int kLogNumberShift = 56;
constexpr storage::LogPosition position_in_log(std::size_t log, storage::LogPosition local) {
  return storage::LogPosition{static_cast<std::int64_t>(log) << kLogNumberShift | local.value};
}
constexpr std::size_t log_number_of(storage::LogPosition position) {
  return static_cast<std::size_t>(position.value >> kLogNumberShift);
}

/// The local replicas. A change returns the log position at which it is written or fsynced. It fails with
/// StorageErrc::not_yet if it should be repeated once the log has progressed. Other failures are retried later.
/// After a crash, a partition reflects a prefix of its changes.
class ReplicaLogs {
 public:
  using Change = protocol::Result<storage::LogPosition>;

  virtual ReplicaLogView view(const ReplicaKey& key) const = 0;
  /// Validates a leader's batch, appends it at `batch.base` (at or above the end) and applies it to producer state.
  virtual Change append(const ReplicaKey& key, const ReplicaBatch& batch, bool fsync) = 0;
  /// Raises the end to `next.start` if it is lower, and begins `next.epoch` there unless that is the last epoch.
  virtual Change advance(const ReplicaKey& key, storage::EpochStart next) = 0;
  /// Drops the records and epochs from `next.start` on, which may equal the end, and then acts like advance().
  /// An offset inside a batch stands for that batch's base offset, or for the log start if that is higher.
  /// A crash must leave either the old or the new epoch at that offset. Producer state is rebuilt.
  virtual Change truncate(const ReplicaKey& key, storage::EpochStart next) = 0;
  /// Drops all records, epochs and producer state. The log starts and ends at `next`, which may be below its start.
  /// If `next.start` is within the log, a crash must not leave a lower end.
  virtual Change reset(const ReplicaKey& key, storage::EpochStart next) = 0;
  virtual Change trim(const ReplicaKey& key, storage::Offset start) = 0;
  /// Producer and transaction state as of the log end; empty if there is none.
  virtual protocol::Bytes producer_snapshot(const ReplicaKey& key) = 0;
  virtual Change install_producers(const ReplicaKey& key, protocol::ByteView snapshot) = 0;
  /// Requests an fsync of all changes so far, and returns a position that covers them.
  virtual storage::LogPosition sync(const ReplicaKey& key) = 0;
  /// Reads the ranges in order, up to about `bytes_max` in total but at least one batch. Always leads to a later call
  /// of Replicator::read_finished().
  virtual void start_read(std::uint64_t read_id, std::vector<CatchUpRange> ranges, std::size_t bytes_max) = 0;

 protected:
  ~ReplicaLogs() = default;
};

/// Files beside the logs, which hold records while a log is replaced or truncated.
///
/// A **copy** records a leader's messages. It changes the log only when it is installed, after it has become durable.
/// Each install and each set_aside() leads to a later call of Replicator::files_finished(), unless the copy is dropped.
class ReplicaFiles {
 public:
  /// Begins a copy in place of an earlier one. It will replace the whole log, or only the part from `next.start` on.
  virtual void begin_copy(const ReplicaSession& session, storage::EpochStart next, bool is_whole) = 0;
  /// Takes a StreamAppend, StreamAdvance, StreamProducers or StreamCommit. Fails with not_yet if it should be repeated,
  /// and with malformed for an invalid batch. After disk_full or any other error, the copy is useless.
  virtual protocol::Result<void> extend_copy(const ReplicaKey& key, const StreamMessage& message) = 0;
  virtual void drop_copy(const ReplicaKey& key) = 0;
  virtual void install_copy(const ReplicaKey& key) = 0;
  /// Repeats an install that the end of the previous process interrupted. Returns false if there is none.
  virtual bool resume_install(const ReplicaKey& key) = 0;
  /// Saves the log's batches from this offset on for the operator, as far as there is space.
  virtual void set_aside(const ReplicaKey& key, storage::Offset from) = 0;
  /// Tells the operator that the records [from, end) were removed without a copy, and which replicas have them.
  virtual void report_replaced_in_place(const ReplicaKey& key, storage::Offset from, storage::Offset end,
                                        const BrokerIds& isr) = 0;
  /// Tells the operator why the whole log is replaced with the leader's.
  virtual void report_whole_copy(const ReplicaKey& key, std::string_view reason) = 0;

 protected:
  ~ReplicaFiles() = default;
};

/// The offset from which an install has replaced the log. Without one, the log is unchanged.
using ReplacedFrom = protocol::Result<std::optional<storage::Offset>>;

/// What clients may do with a local replica. The default value allows nothing.
struct ReplicaDuty {
  bool leads = false;            // it serves reads as the leader
  bool writable = false;         // nothing at all may be appended to a leader's log while this is false
  bool enough_replicas = false;  // otherwise acks=all is refused with NOT_ENOUGH_REPLICAS
  bool fsync = true;             // appends must ask for an fsync, whatever the topic's settings say
  ReplicationMode mode = ReplicationMode::kSync;
  storage::LeaderEpoch leader_epoch{-1};
  storage::Offset epoch_start = {};  // a lower high watermark may be below the previous leader's (KIP-207)
  bool operator==(const ReplicaDuty&) const = default;
};

struct ReplicaWatermarks {
  storage::Offset high_watermark = {};    // falls only on a follower, after an election that lost records
  storage::Offset fully_replicated = {};  // every assigned replica holds the log below it; may fall
  storage::Offset low_watermark = {};     // on a leader, the lowest log start in the ISR
  storage::Offset purge_limit = {};       // tombstones and markers below it may be removed
  bool operator==(const ReplicaWatermarks&) const = default;
};

/// Whether a replica is listed in leader.replication.throttled.replicas and follower.replication.throttled.replicas.
struct ThrottledSides {
  bool leader = false;
  bool follower = false;
};

/// The streams to other brokers, and the rest of this broker.
class ReplicatorHost {
 public:
  /// Copies the message to the peer's stream, which delivers in order or breaks.
  virtual void send(BrokerId peer, const StreamMessage& message) = 0;
  virtual std::size_t unsent_bytes(BrokerId peer) const = 0;
  /// Closes the stream. The Replicator already regards it as disconnected.
  virtual void close(BrokerId peer, std::string_view reason) = 0;
  virtual ThrottledSides throttled(const ReplicaKey& key, BrokerId follower) const = 0;
  /// Whether the leader copies live records to the end of the log before it trims them, as a coordinator does.
  virtual bool rewrites_records(const ReplicaKey& key) const = 0;
  /// Whether the partition's leader sends requests to the leaders of other partitions, or gets them from those.
  virtual bool hosts_coordinator(const ReplicaKey& key) const = 0;
  /// Below kActivityClasses. Partitions that were last written about equally long ago are in the same class.
  virtual std::size_t activity_class(const ReplicaKey& key) const = 0;
  /// Whether the broker leads any partition of the cluster.
  virtual bool leads_partitions(BrokerId broker) const = 0;
  /// Writes and fsyncs something on the metadata directory's disk. Always leads to a later call of
  /// Replicator::probe_finished().
  virtual void probe_disk() = 0;
  /// These two may call Replicator::appended() and trimmed().
  virtual void role_changed(const ReplicaKey& key, const ReplicaDuty& duty) = 0;
  virtual void watermarks_changed(const ReplicaKey& key, const ReplicaWatermarks& watermarks) = 0;

 protected:
  ~ReplicatorHost() = default;
};

}  // namespace braid::broker
