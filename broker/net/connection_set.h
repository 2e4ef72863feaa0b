#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "broker/api/dispatch.h"
#include "broker/config/settings.h"
#include "broker/logging/log_rate.h"
#include "broker/metrics/connection_figures.h"
#include "broker/metrics/request_counters.h"
#include "broker/net/connection_context.h"

namespace braid::broker {

class Connection;
class SpillThread;

/// The connections of one loop, and what they share: the memory they read into and the dispatcher. Everything on the
/// loop's thread. Settings, facts and clock outlive it.
class ConnectionSet {
 public:
  struct Events {
    std::function<void(const Peer&)> closed;  // once for each connection that was added
    std::function<void()> drained;            // once after drain(), when the last one is closed
  };

  /// `handshake_workers` is null if no listener uses TLS or GSSAPI.
  ConnectionSet(boost::asio::io_context& loop, const ConnectionSettings& settings, std::span<const ServedApi> apis,
                const BrokerFacts& facts, Node& node, const protocol::Clock& clock, Workers* handshake_workers,
                std::shared_ptr<SpillThread> spill, Events events);
  ~ConnectionSet();

  /// Serves it until it closes; closes it at once when draining.
  void add(boost::asio::ip::tcp::socket socket, Peer peer);
  void drain();
  /// Names the connections that are still open, up to kLoggedUndrainedConnectionsMax.
  void log_undrained() const;
  /// Closes each connection of at least kReconnectAgeMin once its responses are sent, or at once if it `aborts`. It
  /// keeps accepting new ones.
  void force_reconnects(bool aborts);
  /// Closes all at once.
  void abort();
  /// Closes the connections that have been idle longest, within kEvictedConnectionsMax and kEvictionIdleMin.
  void evict_idle();
  /// Adds what this loop has counted.
  void add_to(std::map<std::int16_t, RequestSum>& requests, ConnectionFigures& figures) const;

 private:
  /// An order by address alone would make a simulation's runs differ.
  struct OldestFirst {
    bool operator()(const std::shared_ptr<Connection>& a, const std::shared_ptr<Connection>& b) const;
  };

  void prepare(boost::asio::ip::tcp::socket& socket) const;
  void start(std::shared_ptr<Connection> connection);
  void finished(const std::shared_ptr<Connection>& connection);
  void log_ending(const Connection& connection);
  void tell_left_out(std::int64_t lines);
  void report_if_drained();
  void sweep_later();
  void sweep();

  boost::asio::io_context& loop_;
  const ConnectionSettings& settings_;
  const protocol::Clock& clock_;
  const Events events_;
  const std::chrono::milliseconds sweep_period_;
  Dispatcher dispatcher_;
  protocol::Bytes scratch_;
  const std::unique_ptr<StalledResponses> stalled_;
  const ConnectionContext context_;
  LogRate misbehaviour_rate_;
  boost::asio::steady_timer sweep_timer_;
  std::uint64_t accepted_ = 0;
  std::uint64_t misbehaved_ = 0;
  bool sweeping_ = false;
  bool reads_first_ = false;
  bool draining_ = false;
  bool reported_ = false;  // that it is drained
  std::set<std::shared_ptr<Connection>, OldestFirst> connections_;
  /// Closed connections that keep their share of the pipeline memory until their requests have completed. Otherwise a
  /// client could get a new share by reconnecting. That memory bounds their number.
  std::vector<std::shared_ptr<Connection>> closed_pipelines_;
};

}  // namespace braid::broker
