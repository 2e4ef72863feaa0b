#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "broker/config/listeners.h"
#include "broker/logging/log_rate.h"
#include "broker/net/admission.h"
#include "broker/net/connection_context.h"
#include "broker/runtime/outcome.h"
#include "protocol/base/result.h"

namespace braid::broker {

class ClientQuotas;

/// Listening sockets that share one port; at least one.
using Acceptors = std::vector<boost::asio::ip::tcp::acceptor>;

/// Listens on each of `addresses` that this machine has. Fails if it has none, or if the port is taken on any of them.
protocol::Result<Acceptors> listen_on(boost::asio::io_context& loop,
                                      const std::set<boost::asio::ip::address>& addresses, std::uint16_t port,
                                      int backlog);

/// Listens on every address of the listener's host, or returns an error message. For start-up only: it may block on
/// DNS.
Outcome<Acceptors> listen(boost::asio::io_context& loop, const ListenerSettings& settings, int backlog);

/// Accepts the connections of one address and hands them out. On the loop that accepts. `admission` and `clock` outlive
/// it.
class Listener {
 public:
  struct Target {
    /// The loop that the next connection will live on.
    std::function<boost::asio::io_context&()> next_loop;
    /// Takes a connection whose socket belongs to that loop; called on the accepting loop.
    std::function<void(boost::asio::io_context&, boost::asio::ip::tcp::socket, Peer)> hand_over;
    /// For connection_creation_rate. It must outlive the listener.
    ClientQuotas& quotas;
    /// Whether so many requests are queued that no further client should be accepted.
    std::function<bool()> is_overloaded;
    /// Closes idle connections, which resume() reports later.
    std::function<void()> evict_idle;
    /// The listener to which other brokers connect; empty on a single broker.
    std::string inter_broker_listener = {};
    /// Whether clients have other listeners. Limits on their connections then do not hold that one up.
    bool is_separate = false;
  };

  /// `acceptor` comes from listen(), on the loop that accepts.
  Listener(std::string name, boost::asio::ip::tcp::acceptor acceptor, Admission& admission,
           const protocol::Clock& clock, Target target);

  void start();
  /// There is room again under max.connections.
  void resume();
  void close();

  const std::string& name() const { return name_; }
  /// The address that is really bound, as HOST:PORT.
  std::string bound_address() const;
  std::uint16_t bound_port() const;

 private:
  boost::asio::awaitable<void> accept_all();
  bool accepts_brokers() const { return name_ == target_.inter_broker_listener; }
  bool is_exempt() const { return accepts_brokers() && target_.is_separate; }
  Entrant entrant() const { return is_exempt() ? Entrant::kBroker : Entrant::kClient; }
  bool has_room() const { return admission_.has_room(entrant()); }
  bool has_backlog();
  /// Takes the connection, and those that wait behind it. Returns how long the next one must wait.
  std::chrono::nanoseconds take_burst(boost::asio::io_context& loop, boost::asio::ip::tcp::socket socket);
  void report_full();
  /// `has_accepted`: a connection is waiting already, outside the backlog.
  boost::asio::awaitable<void> wait_for_room(bool has_accepted);
  boost::asio::awaitable<void> pause(const boost::system::error_code& error);
  boost::asio::awaitable<void> pause_for(std::chrono::nanoseconds length);
  bool is_within_rate_quota(const std::string& address);
  void take(boost::asio::io_context& loop, boost::asio::ip::tcp::socket socket);

  const std::string name_;
  Admission& admission_;
  const protocol::Clock& clock_;
  const Target target_;
  LogRate full_rate_;
  LogRate refusal_rate_;
  LogRate error_rate_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer room_;  // cancelled when there is room
  boost::asio::steady_timer pause_;
};

}  // namespace braid::broker
