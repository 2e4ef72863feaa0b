#include "broker/transport/dial.h"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "broker/transport/address_race.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// Shared with its handlers, because a DNS lookup cannot be cancelled and may outlive the timeout.
struct ConnectRace : std::enable_shared_from_this<ConnectRace> {
  ConnectRace(const asio::any_io_executor& executor, std::chrono::milliseconds timeout)
      : resolver(executor), timer(executor, timeout), next_timer(executor) {}

  void resolve(const HostPort& address, std::size_t first) {
    error_code is_name;
    const asio::ip::address literal = asio::ip::make_address(address.host, is_name);
    if (!is_name) return start({tcp::endpoint(literal, address.port)});  // does not queue behind slow lookups
    resolver.async_resolve(
        address.host, std::to_string(address.port), tcp::resolver::numeric_service,
        [self = shared_from_this(), first](const error_code& error, const tcp::resolver::results_type& results) {
          if (error || self->outcome) return self->finish(error);
          std::vector<tcp::endpoint> found(results.begin(), results.end());
          if (!found.empty())
            std::ranges::rotate(found, found.begin() + static_cast<std::ptrdiff_t>(first % found.size()));
          self->start(std::move(found));
        });
  }

  void start(std::vector<tcp::endpoint> found) {
    endpoints = std::move(found);
    if (endpoints.empty()) return finish(asio::error::host_not_found);
    start_next();
  }

  void start_next() {
    if (outcome || sockets.size() == endpoints.size()) return;
    const tcp::endpoint& endpoint = endpoints[sockets.size()];
    tcp::socket* const socket = &sockets.emplace_back(timer.get_executor());
    const auto self = shared_from_this();
    socket->async_connect(endpoint, [self, socket](const error_code& error) { self->connected(*socket, error); });
    if (sockets.size() == endpoints.size()) return;
    const auto time_left = timer.expiry() - asio::steady_timer::clock_type::now();
    next_timer.expires_after(std::chrono::duration_cast<asio::steady_timer::duration>(
        next_address_delay(time_left, endpoints.size() - sockets.size())));
    next_timer.async_wait([self](const error_code& cancelled) {
      if (!cancelled) self->start_next();
    });
  }

  void connected(tcp::socket& socket, const error_code& error) {
    if (outcome) return;
    if (!error) winner.emplace(std::move(socket));
    if (!error || ++failures == endpoints.size()) return finish(error);
    start_next();
  }

  void finish(const error_code& error) {
    if (outcome) return;
    outcome = error;
    timer.cancel();
    next_timer.cancel();
    resolver.cancel();
    error_code ignored;  // these sockets are not used
    for (tcp::socket& socket : sockets) socket.close(ignored);
  }

  tcp::resolver resolver;
  asio::steady_timer timer;
  asio::steady_timer next_timer;
  std::vector<tcp::endpoint> endpoints;
  std::list<tcp::socket> sockets;  // one for each endpoint that has been tried
  std::size_t failures = 0;
  std::optional<tcp::socket> winner;
  std::optional<error_code> outcome;
};

asio::awaitable<protocol::Result<tcp::socket>> await_winner(std::shared_ptr<ConnectRace> race) {
  if (!race->outcome)
    static_cast<void>(co_await race->timer.async_wait(asio::as_tuple(asio::use_awaitable)));  // `outcome` says why
  race->finish(asio::error::timed_out);
  if (*race->outcome) co_return *race->outcome;
  co_return *std::move(race->winner);
}

}  // namespace

asio::awaitable<protocol::Result<tcp::socket>> race_addresses(std::vector<tcp::endpoint> endpoints,
                                                              std::chrono::milliseconds timeout) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  const auto race = std::make_shared<ConnectRace>(executor, timeout);
  race->start(std::move(endpoints));
  protocol::Result<tcp::socket> socket = co_await await_winner(race);
  co_return std::move(socket);
}

asio::awaitable<protocol::Result<Stream>> dial_from(HostPort address, std::size_t first,
                                                    std::shared_ptr<const TlsContext> tls,
                                                    std::chrono::milliseconds timeout) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  const auto race = std::make_shared<ConnectRace>(executor, timeout);
  race->resolve(address, first);
  protocol::Result<tcp::socket> socket = co_await await_winner(race);
  if (socket.has_error()) co_return socket.error();

  error_code ignored;  // the socket works without these options
  socket->set_option(tcp::no_delay(true), ignored);
  socket->set_option(asio::socket_base::keep_alive(true), ignored);
  Stream stream(*std::move(socket));
  if (tls) {
    protocol::Result<void> secured = stream.channel().start_tls(*tls, address.host);
    if (secured.has_value()) secured = co_await stream.handshake(timeout);
    if (secured.has_error()) co_return secured.error();
  }
  co_return std::move(stream);
}

asio::awaitable<protocol::Result<Stream>> dial(HostPort address, std::shared_ptr<const TlsContext> tls,
                                               std::chrono::milliseconds timeout) {
  return dial_from(std::move(address), 0, std::move(tls), timeout);
}

}  // namespace braid::broker
