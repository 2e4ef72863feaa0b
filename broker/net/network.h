#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/api/node.h"
#include "broker/net/admission.h"
#include "broker/net/connection_set.h"
#include "broker/net/listener.h"
#include "broker/runtime/event_loops.h"

namespace braid::broker {

/// A broker's Kafka listeners, and its connections on all loops. Used on the first loop.
class Network {
 public:
  /// The references must outlive this object.
  Network(EventLoops& loops, const BrokerSettings& settings);

  /// Applies to new connections, once the host names in the limits are resolved.
  boost::asio::awaitable<void> set_limits(ConnectionLimits limits);
  /// Binds the listeners, and adds their addresses to `facts`. Returns the problem, or nothing. The arguments must
  /// outlive this object.
  std::string open(Node& node, BrokerFacts& facts);
  void start();
  /// While it does not serve, it closes all connections, including new ones.
  void set_serving(bool serves);
  /// Makes clients reconnect, which also refreshes their metadata. Unless it `aborts`, no request loses its response.
  void force_reconnects(bool aborts);

  std::span<const std::unique_ptr<Listener>> listeners() const { return listeners_; }
  /// Null without TLS.
  Workers* handshake_workers() const { return handshake_workers_.get(); }
  /// The connections of a loop, which only that loop may use.
  const ConnectionSet& connections(std::size_t loop) const { return *sets_[loop]; }

  void close_listeners();
  /// Closes the listeners, and each connection once its responses are sent. Calls `drained` after the last one.
  void drain(std::function<void()> drained);
  /// After drain(): calls `undrained` if a connection still has a response to send.
  void check_drained(std::function<void()> undrained);

 private:
  void open_sets(Node& node);
  void reserve_descriptors(const Node& node, bool has_broker_listener);
  void evict_idle();
  void hand_over(boost::asio::io_context& loop, boost::asio::ip::tcp::socket socket, Peer peer);
  void connection_closed(const Peer& peer);
  void set_drained();
  void loop_answered();

  EventLoops& loops_;
  const BrokerSettings& settings_;
  std::vector<std::unique_ptr<ConnectionSet>> sets_;  // one for each loop
  std::unique_ptr<Workers> handshake_workers_;        // after the sets, so that it ends before their connections
  Admission admission_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::uint64_t limits_requested_ = 0;  // the DNS lookups of these updates may finish in any order
  std::uint64_t limits_applied_ = 0;
  std::size_t next_loop_ = 0;
  bool serving_ = true;
  std::size_t sets_evicting_ = 0;
  std::size_t sets_to_drain_ = 0;
  std::size_t loops_to_answer_ = 0;
  std::function<void()> drained_;
  std::function<void()> undrained_;
};

}  // namespace braid::broker
