#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/service/controller_role.h"
#include "broker/cluster/service/lease_guard.h"
#include "broker/partition/disk_state.h"

namespace braid::broker {

/// This broker's membership in a cluster. It keeps the broker registered, and acts as the controller when its turn
/// comes. Leases only detect failures: safety rests on the epochs in the metadata. Runs on the lane, and must stay
/// alive while the lane runs.
class ClusterService {
 public:
  /// Becomes the back end of `metadata`. The references must outlive this object. `superseded` is called when another
  /// process has registered with this node.id, and this one must exit.
  ClusterService(LaneServices& lane, MetadataLog& metadata, const std::shared_ptr<const TlsContext>& etcd_tls,
                 std::function<void()> superseded);

  // Startup, in this order. Each returns why the broker cannot start, or nothing.

  /// Takes the place of MetadataLog::start(). A store that has lost fsynced data joins as a new one.
  boost::asio::awaitable<std::string> start_metadata(std::string cluster_id_if_new, bool lost_synced_data);
  boost::asio::awaitable<std::string> register_broker(std::vector<Endpoint> endpoints,
                                                      BrokerEpoch clean_shutdown_epoch);

  /// 0 until this process is registered.
  BrokerEpoch epoch() const { return registered_ ? own_.status.epoch : 0; }
  /// Ends the lease of a process that is known to be gone, so that failover need not wait for its expiry.
  void peer_down(BrokerId broker, BrokerEpoch peer_epoch);
  /// `is_full` says whether a local replica is in a full data directory.
  std::vector<std::string_view> unready_reasons(const std::function<bool(const ReplicaKey&)>& is_full);
  /// Why this broker should not be restarted now.
  std::vector<std::string_view> restart_risks() const;

  /// Call it periodically once registered. A broker with a full disk hands over its partitions and leaves the ISRs as
  /// if it were stopping. One that cannot write at all cannot hand over either, and withdraws: it gives up its lease.
  /// `is_shared` keeps it from beginning to withdraw, because the disks of the other brokers do not work either.
  void report_disk(DiskState disk, bool is_shared);
  /// Call it before report_disk(). A broker that should hand over, because it is slow or isolated, also withdraws if
  /// its disk is too slow for that: if a log or the metadata has waited for disk.stall.timeout.ms. It stays if a
  /// partition needs it, if others already lead its partitions, or if the longest wait of any peer is nearly as long.
  void report_log_wait(bool is_slow, std::chrono::nanoseconds own_wait, std::chrono::nanoseconds peer_wait);
  /// `silent` are the live brokers that this one does not hear, and `isolated` says that it hears none.
  void report_peers(BrokerIds silent, bool isolated);
  /// See BrokerStatus::impaired.
  void report_impaired(bool impaired);
  /// From the end of its lease until it has a new one. Its metadata is outdated meanwhile, so it must serve nobody.
  bool has_withdrawn() const { return withdrawn_; }

  // Shutdown, in this order.

  /// Waits until other brokers lead what this one led, or until the timeout or an error from etcd.
  boost::asio::awaitable<void> hand_over(std::chrono::milliseconds timeout);
  /// Gives up the lease.
  boost::asio::awaitable<void> leave();

 private:
  boost::asio::awaitable<std::string> await_free_node_id();
  boost::asio::awaitable<void> run();
  boost::asio::awaitable<protocol::Result<ClusterStep>> step();
  boost::asio::awaitable<protocol::Result<void>> claim_lease();
  boost::asio::awaitable<protocol::Result<void>> commit_registration();
  boost::asio::awaitable<protocol::Result<void>> commit_feature_level();
  boost::asio::awaitable<void> send_heartbeats();
  boost::asio::awaitable<void> give_up_lease();
  void record_renewal(protocol::Instant at);
  bool wants_lease() const;
  void report_to_lease_guard();
  bool is_announced() const;
  bool holds_lease() const;
  bool is_isolated_alone() const;
  void leases_changed();

  LaneServices& lane_;
  MetadataLog& metadata_;
  const ClusterSettings settings_;
  const std::function<void()> superseded_;
  const std::unique_ptr<EtcdClient> etcd_;
  EtcdHistory history_;
  EtcdBackend backend_;
  BrokerLeases leases_;
  LeaseGuard lease_guard_;
  ControllerRole controller_;
  Trigger work_;
  Trigger first_registration_;

  BrokerRegistration own_;  // what the metadata should say
  BrokerEpoch clean_shutdown_epoch_ = 0;
  protocol::Instant renewed_at_ = {};
  BrokerIds silent_peers_;
  LeaseHolders holders_;  // only step() changes it
  bool holders_outdated_ = true;
  bool registered_ = false;
  bool caught_up_ = false;  // all replicas have been in sync since startup, or since the last fault
  bool shutting_down_ = false;
  bool hand_over_is_late_ = false;   // until it shares no ISR
  bool hand_over_was_late_ = false;  // since it became slow or isolated, so that it withdraws only once
  bool withdrawing_ = false;         // it wants no lease
  bool giving_up_lease_ = false;
  bool withdrawn_ = false;
  bool left_ = false;
};

}  // namespace braid::broker
