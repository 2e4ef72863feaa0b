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
#include "broker/net/connection.h"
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
    /// The listener that max.connections and max.connection.creation.rate do not hold up, if any.
    std::string exempt_listener = {};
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
  bool is_exempt() const { return name_ == target_.exempt_listener; }
  bool has_room() const { return is_exempt() ? !admission_.descriptors_ran_out() : admission_.has_room(); }
  void report_full();
  boost::asio::awaitable<void> wait_for_room();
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
  boost::asio::steady_timer room_;  // never expires; cancelled when there is room
  boost::asio::steady_timer pause_;
};

}  // namespace braid::broker
