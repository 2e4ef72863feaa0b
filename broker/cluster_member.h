#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/service/cluster_service.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/node_parts.h"
#include "broker/peer/login_check.h"
#include "broker/replication/service/cluster_clock.h"
#include "broker/replication/service/replication_service.h"
#include "broker/runtime/event_loops.h"
#include "broker/security_startup.h"

namespace braid::broker {

/// What a member of a cluster has in addition to a single broker. It connects membership and replication with each
/// other and with the data directories. Lane only.
class ClusterMember {
 public:
  /// The parts must outlive this object, and their metadata must not be started. See ClusterService for `superseded`.
  ClusterMember(NodeParts& parts, std::function<void()> superseded);

  // Startup, in this order. The coroutines return why the broker cannot start, or nothing.

  boost::asio::awaitable<std::string> start_metadata(std::string cluster_id_if_new);
  /// The listeners are bound, so their ports are known, but they do not accept yet.
  boost::asio::awaitable<std::string> register_broker();
  /// `set_serving` is called periodically, with false while the broker has withdrawn from the cluster.
  /// `force_reconnects` is called at intervals while its metadata may be outdated, with true while its disk is hung,
  /// because a response that waits for the disk would keep the client here.
  void start(EventLoops& loops, std::function<void(bool)> set_serving, std::function<void(bool)> force_reconnects);

  std::vector<std::string_view> unready_reasons();
  std::vector<std::string_view> restart_risks() const { return service_.restart_risks(); }
  void add_to(MetricsSnapshot& snapshot) const { snapshot.replication.traffic = replication_.traffic(); }

  // Shutdown, in this order.

  /// Whether hand_over() applies: the broker is registered, and controlled shutdown is enabled.
  bool hands_over() const;
  boost::asio::awaitable<void> hand_over(std::chrono::milliseconds timeout) { return service_.hand_over(timeout); }
  boost::asio::awaitable<void> leave() { return service_.leave(); }
  /// After the workers have stopped, and before the stores do.
  void close() { replication_.close(); }
  /// After the stores are closed.
  void mark_clean_shutdown() const;

 private:
  void await_peers_if_new();
  void report_clock();
  void report_disk();
  void keep_credential_stored();

  NodeParts& parts_;
  ReplicationService replication_;
  ClusterService service_;
  LoginCheck logins_;
  BrokerCredential credential_;
  ClusterClock clock_{parts_.node.facts.node_id, parts_.lane.ages()};
  std::uint64_t reconnect_count_ = 0;
};

}  // namespace braid::broker
