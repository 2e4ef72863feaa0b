#include "broker/transport/dial.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <optional>
#include <utility>

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// Shared with its handlers, because a DNS lookup cannot be cancelled and may outlive the timeout.
struct ConnectAttempt : std::enable_shared_from_this<ConnectAttempt> {
  ConnectAttempt(const asio::any_io_executor& executor, std::chrono::milliseconds timeout)
      : resolver(executor), socket(executor), timer(executor, timeout) {}

  void start(const HostPort& address) {
    const auto self = shared_from_this();
    error_code is_name;
    const asio::ip::address literal = asio::ip::make_address(address.host, is_name);
    if (!is_name)  // does not queue behind slow lookups
      return socket.async_connect({literal, address.port}, [self](const error_code& error) { self->finish(error); });
    resolver.async_resolve(address.host, std::to_string(address.port), tcp::resolver::numeric_service,
                           [self](const error_code& error, const tcp::resolver::results_type& endpoints) {
                             if (error || self->outcome) return self->finish(error);
                             self->connect(endpoints);
                           });
  }

  void connect(const tcp::resolver::results_type& endpoints) {
    asio::async_connect(socket, endpoints, [self = shared_from_this()](const error_code& error, const tcp::endpoint&) {
      self->finish(error);
    });
  }

  void finish(const error_code& error) {
    if (outcome) return;
    outcome = error;
    timer.cancel();
    resolver.cancel();
    error_code ignored;  // the first error is the one to report
    if (error) socket.close(ignored);
  }

  tcp::resolver resolver;
  tcp::socket socket;
  asio::steady_timer timer;
  std::optional<error_code> outcome;
};

}  // namespace

asio::awaitable<protocol::Result<Stream>> dial(HostPort address, std::shared_ptr<const TlsContext> tls,
                                               std::chrono::milliseconds timeout) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  const auto attempt = std::make_shared<ConnectAttempt>(executor, timeout);
  attempt->start(address);
  static_cast<void>(co_await attempt->timer.async_wait(asio::as_tuple(asio::use_awaitable)));  // `outcome` says why
  attempt->finish(asio::error::timed_out);
  if (*attempt->outcome) co_return *attempt->outcome;

  error_code ignored;  // the socket works without these options
  attempt->socket.set_option(tcp::no_delay(true), ignored);
  attempt->socket.set_option(asio::socket_base::keep_alive(true), ignored);
  Stream stream(std::move(attempt->socket));
  if (tls) {
    protocol::Result<void> secured = stream.channel().start_tls(*tls, address.host);
    if (secured.has_value()) secured = co_await stream.handshake(timeout);
    if (secured.has_error()) co_return secured.error();
  }
  co_return std::move(stream);
}

}  // namespace braid::broker
