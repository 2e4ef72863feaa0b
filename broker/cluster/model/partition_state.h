#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <vector>

#include "broker/cluster/model/feature_level.h"
#include "storage/types.h"

/// The metadata that replication depends on. docs/internals/decisions/replication.md explains the protocol.
namespace braid::broker {

using BrokerId = std::int32_t;
using BrokerIds = std::vector<BrokerId>;
inline constexpr BrokerId kNoBroker = -1;

/// Identifies one process of a broker. It is positive, and above that of every earlier registration of any broker.
/// A process keeps its epoch when it registers again after its lease expired.
using BrokerEpoch = std::int64_t;

inline bool has_broker(const BrokerIds& ids, BrokerId id) { return std::ranges::find(ids, id) != ids.end(); }

/// A broker's registration. store_epoch <= crash_epoch <= epoch.
struct BrokerStatus {
  BrokerEpoch epoch = 0;
  BrokerEpoch crash_epoch = 0;  // of the last process that may have started without writes that were not fsynced
  BrokerEpoch store_epoch = 0;  // of the first process that used the current store
  bool alive = false;           // it holds a lease
  bool stopping = false;        // it gives up its partitions, for a controlled shutdown or a full disk
  bool disk_full = false;       // implies `stopping`; leaders send it no batches
  bool isolated = false;        // it reaches etcd but no other broker
  bool impaired = false;        // it has a slow disk or cannot reach some broker, so leadership does not return to it
  bool operator==(const BrokerStatus&) const = default;
};

class BrokerStatuses {
 public:
  /// Returns the default value for a broker that is not registered.
  virtual BrokerStatus status(BrokerId broker) const = 0;
  /// The cluster's committed level.
  virtual FeatureLevel feature_level() const = 0;
  /// Whether every broker understands the records and messages of this level.
  bool has_feature(FeatureLevel level) const { return feature_level() >= level; }

 protected:
  ~BrokerStatuses() = default;
};

enum class ReplicationMode : std::uint8_t { kSync, kAsync, kMajority };

enum class PartitionPhase : std::uint8_t {
  kServing,        // the leader accepts writes
  kHandingOver,    // appends are stopped until the ISR holds the whole log; then the successor leads
  kReconfiguring,  // the same, before the mode, the fsync policy or the voters of `majority` change
  kElecting,       // all logs are frozen and the replicas vote; a leader, if there is one, serves reads only
};

/// The end of a replica's fsynced log during an election.
struct ReplicaVote {
  BrokerId broker = kNoBroker;
  std::int32_t adopted_epoch = -1;
  std::int64_t end_offset = 0;
  bool operator==(const ReplicaVote&) const = default;
};

/// What a follower found when it refused a leader that had lost committed records.
struct LeaderRefusal {
  std::int32_t divergent_epoch = -1;  // logs that have adopted it or a later one continue that leader's; -1: no refusal
  std::int32_t lost_epoch = -1;       // of the follower's last committed record
  std::int64_t lost_end = -1;         // the follower's high watermark
  bool operator==(const LeaderRefusal&) const = default;
};

/// The assignment and leadership of a partition. Only the functions of cluster/controller/leadership.h change it.
struct PartitionState {
  BrokerIds replicas = {};    // the target of a reassignment in order of preference, followed by `removing`
  BrokerIds adding = {};      // not assigned before the reassignment
  BrokerIds removing = {};    // not in the target; also in `adding` if its addition was cancelled
  BrokerIds isr = {};         // in-sync replicas
  BrokerIds eligible = {};    // outside the ISR, but known to hold every committed record (KIP-966)
  BrokerIds recovering = {};  // may have lost acknowledged records, and have not rejoined the ISR since
  std::vector<ReplicaVote> votes = {};
  BrokerEpoch broker_epoch = 0;  // registrations up to this one are accounted for
  BrokerId leader = kNoBroker;
  BrokerId successor = kNoBroker;    // during a hand-over
  BrokerId last_leader = kNoBroker;  // during an election: the last writable leader, unless it lost its store
  std::int32_t leader_epoch = 0;
  std::int32_t partition_epoch = 0;  // rises with every change
  std::int32_t min_isr = 1;          // this and the next two are in effect; they follow the topic's configuration
  ReplicationMode mode = ReplicationMode::kSync;
  bool fsync = true;  // replicas acknowledge only what they have fsynced
  PartitionPhase phase = PartitionPhase::kServing;
  bool unclean_requested = false;  // an operator allowed the current election to be unclean

  // These keep their defaults below FeatureLevel::kFaultRecovery.
  BrokerIds unverified = {};    // crashed, and not found in sync since; never also `recovering`
  std::int64_t purge_end = -1;  // no replica has removed a tombstone or marker at or above it; -1: unknown
  LeaderRefusal refusal = {};   // during the election that it caused
  BrokerIds offline = {};       // their broker runs, but their data directory does not

  bool operator==(const PartitionState&) const = default;
};

/// Names a partition throughout the cluster.
struct ReplicaKey {
  storage::TopicId topic = {};
  std::int32_t index = 0;
  auto operator<=>(const ReplicaKey&) const = default;
};

/// A replica's request to change the state of its partition. It may be lost, delayed or applied twice.
struct ReplicaProposal {
  enum class Kind : std::uint8_t {
    kChangeIsr,      // leader: `isr` should be the ISR
    kDrained,        // leader: appends are stopped, and every ISR member holds the whole log
    kRaiseEpoch,     // leader: its log already has `vote.adopted_epoch`, which is above the leader epoch
    kResign,         // leader: it cannot reach the brokers in `unreachable`
    kHandOver,       // leader: `successor` would serve the partition better
    kVote,           // any replica
    kRestarted,      // any replica: the state does not account for its broker's restart yet
    kDamaged,        // any replica: it found a corrupt batch and wants to copy it again
    kOutdated,       // follower: its log cannot catch up, and must be replaced
    kRefusal,        // follower: the leader has lost committed records
    kRaisePurgeEnd,  // any replica: all replicas hold the log below `purge_end`
  };
  struct Member {
    BrokerId broker = kNoBroker;
    BrokerEpoch epoch = 0;
  };

  ReplicaKey key = {};
  Kind kind = Kind::kChangeIsr;
  Member sender = {};
  std::int32_t leader_epoch = 0;  // both of the state that the sender saw
  std::int32_t partition_epoch = 0;
  std::vector<Member> isr = {};
  ReplicaVote vote = {};
  LeaderRefusal refusal = {};  // with kVote, `divergent_epoch` is the voter's own if it lacks the lost records too
  std::int64_t purge_end = -1;
  BrokerIds unreachable = {};
  BrokerId successor = kNoBroker;
  bool leaves_isr = false;  // with kDrained: the leader is slow, and leaves the ISR when it has handed over
};

}  // namespace braid::broker
