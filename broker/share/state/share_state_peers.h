#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <span>

#include "broker/logging/log_rate.h"
#include "broker/partition/lane_services.h"
#include "broker/peer/peer_batcher.h"
#include "broker/share/state/share_state.h"

namespace braid::broker {

class Peers;

/// Sends state calls to the share coordinators of other brokers. Concurrent calls of one group and operation share a
/// request. Lane only.
class ShareStatePeers {
 public:
  /// The lane and the peers must outlive this object.
  ShareStatePeers(LaneServices& lane, Peers& peers, std::chrono::milliseconds timeout);

  /// Sets the result of the call, to NETWORK_EXCEPTION if there is no response.
  boost::asio::awaitable<void> call(const HostPort& coordinator, StateCall& call) {
    return batcher_.submit(coordinator, &call);
  }

 private:
  using Calls = std::span<StateCall* const>;

  boost::asio::awaitable<void> send(HostPort address, Calls calls);
  boost::asio::awaitable<void> send_alike(const HostPort& address, Calls calls);
  template <class Request, class Response>
  boost::asio::awaitable<void> exchange(HostPort address, Calls calls);

  LaneServices& lane_;
  Peers& peers_;
  const std::chrono::milliseconds timeout_;
  PeerBatcher<StateCall*> batcher_;
  LogRate error_rate_;
};

}  // namespace braid::broker
