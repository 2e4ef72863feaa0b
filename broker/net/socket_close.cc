#include "broker/net/socket_close.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <chrono>
#include <cstddef>
#include <optional>

#include "broker/limits.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// Bytes, and one for the end mark, that the client's kernel has not confirmed yet.
int unconfirmed_bytes(asio::ip::tcp::socket& socket) {
  int bytes = 0;
  return ::ioctl(socket.native_handle(), SIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

/// Reads and drops some input. Returns how many bytes, or nothing if the client is gone.
std::optional<std::size_t> drop_input(asio::ip::tcp::socket& socket, protocol::MutableBytes scratch) {
  error_code error;
  const std::size_t dropped = socket.read_some(asio::buffer(scratch.data(), scratch.size()), error);
  const bool would_block = error == asio::error::would_block || error == asio::error::try_again;
  if (!error || would_block || error == asio::error::eof) return dropped;  // the client may still read after its FIN
  return std::nullopt;
}

}  // namespace

bool shut_down_sending(Stream& stream) {
  error_code error;
  const bool is_quiet = unconfirmed_bytes(stream.socket()) == 0 && stream.socket().available(error) == 0;
  stream.channel().announce_close();
  if (!is_quiet) stream.socket().shutdown(asio::socket_base::shutdown_send, error);
  return !is_quiet && !error;
}

asio::awaitable<void> linger(asio::ip::tcp::socket& socket, protocol::MutableBytes scratch) {
  // Nothing signals that the last byte is confirmed, so the socket is polled.
  Backoff backoff(std::chrono::milliseconds(1), std::chrono::milliseconds{kClosePollMsMax});
  std::chrono::milliseconds waited{0};
  constexpr int kEndMarkOnly = 1;
  while (socket.is_open() && waited < std::chrono::milliseconds(kCloseLingerMsMax)) {
    const std::optional<std::size_t> dropped = drop_input(socket, scratch);
    // The bytes that a reset has discarded still count as unconfirmed.
    if (!dropped || is_disconnected(socket) || (*dropped == 0 && unconfirmed_bytes(socket) <= kEndMarkOnly)) break;
    waited += backoff.pause();
    co_await delay(backoff.next());
    if (*dropped > 0) backoff.reset();
  }
}

bool is_disconnected(asio::ip::tcp::socket& socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && info.tcpi_state == TCP_CLOSE;
}

bool has_hung_up(asio::ip::tcp::socket& socket) {
  pollfd watched{.fd = socket.native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0;
}

}  // namespace braid::broker
