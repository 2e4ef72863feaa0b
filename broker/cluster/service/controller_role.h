#pragma once

#include <chrono>
#include <functional>

#include "broker/cluster/service/broker_leases.h"
#include "broker/metadata/etcd/etcd_backend.h"
#include "broker/metadata/service/cluster_decisions.h"
#include "broker/metadata/service/metadata_log.h"

namespace braid::broker {

enum class ClusterStep { kIdle, kWorked };

/// What a broker does while it is the controller: it fences brokers without a lease, moves leadership and balances it.
/// All its commits are conditional on its own lease. Runs on the lane.
class ControllerRole {
 public:
  /// The references must outlive this object.
  ControllerRole(MetadataLog& metadata, EtcdBackend& backend, const BrokerLeases& leases, const protocol::Clock& clock);

  /// Notes whether partitions need another look.
  void metadata_changed(const MetadataChange& change);
  /// Fences nobody for this long. When etcd expires all leases at once, the others need time to register again too.
  void suspend_fencing(std::chrono::seconds duration) { fence_from_ = clock_.now() + duration; }

  /// Whether it has begun to reconcile the partitions, and needs more steps to reach the last.
  bool is_reconciling() const { return !reconcile_from_.at_start(); }

  /// Commits the most urgent decision. `holders` must outlive the call.
  boost::asio::awaitable<protocol::Result<ClusterStep>> step(const LeaseHolders& holders);

 private:
  using Decision = std::function<MetadataDecision(const MetadataImage&)>;
  using Pass = MetadataDecision (*)(const MetadataImage&, PartitionCursor*);

  BrokerIds brokers_to_fence(const LeaseHolders& holders) const;
  boost::asio::awaitable<protocol::Result<std::size_t>> commit(const LeaseHolders& holders, const BrokerIds& absent,
                                                               const Decision& decision);
  boost::asio::awaitable<protocol::Result<std::size_t>> continue_pass(const LeaseHolders& holders, Pass pass,
                                                                      PartitionCursor& cursor);
  protocol::Instant next_balance_time() const;

  MetadataLog& metadata_;
  EtcdBackend& backend_;
  const BrokerLeases& leases_;
  const protocol::Clock& clock_;
  bool needs_reconciling_ = true;
  PartitionCursor reconcile_from_;
  PartitionCursor balance_from_;
  protocol::Instant fence_from_;
  protocol::Instant balance_at_;
};

}  // namespace braid::broker
