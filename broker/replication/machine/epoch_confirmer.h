#pragma once

#include <cstdint>

#include "broker/replication/protocol/stream_message.h"

namespace braid::broker {

class StatusExchange;
struct ReplicatorContext;
struct TrackedReplica;

/// Lets a leader prove that no other broker had replaced it when a request arrived, without a clock, a disk or etcd.
/// It asks its followers, until those that know no later epoch exclude a successor. Each follower has one question
/// outstanding at most, and the next one covers all requests that have arrived meanwhile.
class EpochConfirmer {
 public:
  struct Ticket {
    ReplicaKey key = {};
    std::int32_t leader_epoch = -1;
    std::int64_t round = 0;
  };
  enum class Outcome : std::uint8_t { kPending, kConfirmed, kNotLeader, kTooFewReplicas };

  /// The arguments must outlive this object.
  EpochConfirmer(ReplicatorContext& context, const StatusExchange& statuses) : context_(context), statuses_(statuses) {}

  /// The next flush of the Replicator asks the followers. While some broker may not know the messages, the ticket is
  /// confirmed without that.
  Ticket request(const ReplicaKey& key);
  /// It changes only in a call of the Replicator.
  Outcome outcome(const Ticket& ticket) const;

  /// Sends the questions of a leader that are due, and counts the responses.
  void step(TrackedReplica& replica) const;
  /// These two always return true, as Replicator::receive() does for a message that it has handled.
  bool receive(BrokerId peer, const StreamConfirm& request) const;
  bool receive(BrokerId peer, const StreamConfirmed& response) const;

 private:
  ReplicatorContext& context_;
  const StatusExchange& statuses_;
  std::int64_t last_round_ = 0;  // of all partitions, so that a replica that is opened again repeats no round
};

}  // namespace braid::broker
