#pragma once

#include <chrono>
#include <optional>

#include "broker/replication/machine/replica_table.h"
#include "broker/replication/machine/stall_watch.h"

namespace braid::broker {

/// What brokers tell each other about themselves and their metadata, and the comparison of their disks.
class StatusExchange {
 public:
  StatusExchange(ReplicatorContext& context, const StallWatch& stalls) : context_(context), stalls_(stalls) {}

  void send_heartbeat(BrokerId peer) const;
  void receive(BrokerId peer, const StreamStatus& status);
  /// Tells a broker that has led the partition in an earlier epoch about the current one, unless it still leads.
  void send_new_epoch(BrokerId former_leader, const TrackedReplica& replica) const;
  /// Tells the leader if a hand-over to this broker has been committed.
  void announce_hand_over(const TrackedReplica& replica) const;
  /// Times the local logs, and has all replicas examined if one has become slow or has recovered.
  void compare_disks(std::chrono::nanoseconds elapsed);

  bool is_slow() const { return slow_since_.has_value(); }
  /// See BrokerStatus::impaired.
  bool is_impaired() const;
  /// The brokers that have recently become overdue at this one, and at all others that it hears.
  BrokerIds presumed_dead() const;
  /// See ReplicatorHealth.
  std::chrono::milliseconds longest_wait() const;
  std::chrono::milliseconds longest_peer_wait() const;

 private:
  bool is_enabled() const { return context_.brokers.has_feature(FeatureLevel::kPartialFailures); }
  LogLatency::Peers peer_latencies(bool of_fsyncs) const;

  ReplicatorContext& context_;
  const StallWatch& stalls_;
  std::optional<protocol::Instant> slow_since_;
};

}  // namespace braid::broker
