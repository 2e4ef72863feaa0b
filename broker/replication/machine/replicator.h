#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/replication/machine/metadata_freshness.h"
#include "broker/replication/machine/peer_contacts.h"
#include "broker/replication/machine/ports.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class EpochConfirmer;

/// What the Replicator has found out about its own broker.
struct ReplicatorHealth {
  Freshness freshness = Freshness::kCurrent;
  std::uint64_t reconnect_count = 0;  // see MetadataFreshness
  bool is_slow = false;               // a log is persistently much slower than those of other brokers
  bool is_impaired = false;           // see BrokerStatus::impaired
  std::uint64_t report_count = 0;     // rises when Replicator::reported_leaders() gains or changes an entry
  BrokerIds presumed_dead = {};       // they are not fenced yet, but no broker hears them
  bool stalls_alone = false;          // its disk is stalled, and that of some other broker may be working
  /// For a write or an fsync, recently or now. It is 0 with several logs, of which the others may work.
  std::chrono::milliseconds longest_wait{0};
  std::chrono::milliseconds longest_peer_wait{0};  // as the peers have last reported it
};

/// Who leads a partition in place of this broker, according to a peer's newer metadata.
struct ReportedLeader {
  ReplicaKey key = {};
  BrokerId leader = kNoBroker;
  std::int32_t leader_epoch = 0;
};

/// One broker's side of replication, as leader and follower of all its partitions. It has no sockets, files, threads
/// or clock. The caller reports events and then calls flush(), once for any number of them. One thread.
class Replicator {
 public:
  /// `epoch` is that of this process's committed registration. The ports must outlive this object.
  Replicator(BrokerId self, BrokerEpoch epoch, ReplicaLogs& logs, ReplicaFiles& files, ReplicatorHost& host,
             const BrokerStatuses& brokers);
  ~Replicator();

  void configure(const ReplicatorSettings& settings);

  /// Sends acknowledgements, moves watermarks, starts reads and handles timeouts. Returns when to call it again if no
  /// event comes first. Its cost does not depend on the number of idle partitions.
  protocol::Instant flush(protocol::Instant now);

  // -- metadata

  /// Call it whenever a field changes, and before the calls of update() for a new version of the metadata.
  void report_membership(const MembershipReport& membership);
  /// Reports the committed state of a partition that is assigned here and exists in the logs. States may be skipped.
  /// `committed` is a high watermark remembered from before a restart, if any; only the first call uses it.
  /// `lossy_epoch` is the one that the last election started that may have lost records.
  void update(const ReplicaKey& key, const PartitionState& state, storage::Offset committed = {},
              storage::LeaderEpoch lossy_epoch = storage::LeaderEpoch{-1});
  /// Call it before the partition leaves the logs.
  void remove(const ReplicaKey& key);
  /// The caller commits the result of apply_proposal() for each. It need not report the outcome: a proposal is offered
  /// again until update() makes it obsolete.
  std::vector<ReplicaProposal> take_proposals(std::size_t count_max);
  bool has_proposals() const;

  // -- streams

  /// The peer's StreamHello arrived. This replaces an earlier stream, from which nothing more may be delivered.
  void connected(BrokerId peer, BrokerEpoch epoch);
  void disconnected(BrokerId peer);
  /// Returns false if the log has no space yet: deliver the same message again when it has progressed. A replica that
  /// would hold up others in this way pauses its session instead.
  [[nodiscard]] bool receive(BrokerId peer, const StreamMessage& message);
  /// Reports periodically whether the peer responds to a request outside the stream, as coordinators need it to.
  void probed(BrokerId peer, bool responded);
  /// A request to it is an event like the others.
  EpochConfirmer& confirmer();

  // -- the local log

  /// Reports each batch appended to a writable leader, immediately. It ends at `position`.
  void appended(const ReplicaKey& key, const ReplicaBatch& batch, storage::LogPosition position);
  /// The start of a leader's log has moved. It must not pass the high watermark.
  void trimmed(const ReplicaKey& key);
  void progressed(storage::LogPosition written, storage::LogPosition synced);
  /// How long the metadata directory's log has been waiting for one system call. Call it periodically, and with 0 once
  /// the wait has ended.
  void report_stall(std::chrono::nanoseconds stall);
  /// Ends ReplicatorHost::probe_disk(), also after an error.
  void probe_finished();
  /// There is one result for each range.
  void read_finished(std::uint64_t read_id, std::span<const CatchUpBatches> results);
  /// Ends an install or a set_aside() of ReplicaFiles. The log's changes are fsynced.
  void files_finished(const ReplicaKey& key, const ReplacedFrom& outcome);
  /// The batch that holds `offset` is corrupt. The replica copies its log again once enough others are in sync.
  /// Returns false if no further repair is needed for it.
  bool damaged(const ReplicaKey& key, storage::Offset offset);
  /// While its data directory is full, a follower takes no batches and acknowledges nothing, so it cannot join the ISR.
  /// It still deletes the records that its leader has deleted.
  void set_full(const ReplicaKey& key, bool is_full);
  /// Compaction has reached `end`. The purge limit will pass it once every replica holds the log that far.
  void request_purge(const ReplicaKey& key, storage::Offset end);

  // -- inspection

  /// As of the last flush.
  ReplicatorHealth health() const;
  /// Visits every replica.
  std::vector<ReportedLeader> reported_leaders() const;
  /// Which brokers hold a lease but are unreachable.
  const PeerContacts& contacts() const;
  /// On a leader: the end of what an in-session follower has acknowledged.
  std::optional<storage::Offset> follower_end(const ReplicaKey& key, BrokerId follower) const;
  /// On a follower: how many offsets it is behind the last high watermark that its leader sent.
  std::int64_t lag(const ReplicaKey& key) const;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace braid::broker
