#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <optional>
#include <span>

#include "broker/config/config.h"
#include "broker/coordinator/runtime/coordinator_runtime.h"
#include "broker/share/state/share_state_log.h"
#include "broker/share/state/share_state_peers.h"

namespace braid::broker {

/// Stores the state of the share partitions whose partition of __share_group_state this broker leads, and routes this
/// broker's calls to whichever broker stores theirs. A call returns once its result is committed. Lane only.
class ShareCoordinator {
 public:
  using Runtime = CoordinatorRuntime<ShareStateLog>;

  /// All arguments must outlive this object.
  ShareCoordinator(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
                   const Config& config);

  /// Call it once the metadata is loaded.
  void start();
  Runtime& runtime() { return runtime_; }
  const Runtime& runtime() const { return runtime_; }
  /// The deadline of a call that begins now.
  protocol::Instant deadline() const { return lane_.clock().now() + write_timeout_; }

  /// Executes a call on this broker. Fails with NOT_COORDINATOR if it belongs to another.
  boost::asio::awaitable<void> serve(StateCall& call, protocol::Instant until);
  /// Executes a call on its coordinator, and retries while there is none: COORDINATOR_NOT_AVAILABLE at the deadline,
  /// after which the call may still take effect.
  boost::asio::awaitable<void> submit(StateCall& call, protocol::Instant until);
  /// The same for many, which share their commits and requests.
  boost::asio::awaitable<void> submit_all(std::span<StateCall> calls, protocol::Instant until);

 private:
  boost::asio::awaitable<void> attempt(StateCall& call, protocol::Instant until);
  /// The inter-broker address of the key's coordinator, if that is another broker.
  std::optional<HostPort> remote_coordinator(const ShareKey& key) const;

  LaneServices& lane_;
  MetadataLog& metadata_;
  Peers& peers_;
  const std::chrono::milliseconds write_timeout_;
  Runtime runtime_;
  ShareStatePeers remote_;
};

}  // namespace braid::broker
