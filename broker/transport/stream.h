#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "broker/transport/socket_channel.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// A TCP connection on an event loop, with or without TLS. One read and one write may be in progress at a time, and the
/// stream and their buffers must stay in place until they finish.
///
/// Operations fail with asio::error::eof, timed_out, operation_aborted (after close()), or a socket or TLS error. Only
/// read_some() may be repeated after a timeout.
class Stream {
 public:
  using Timeout = std::chrono::milliseconds;
  static constexpr Timeout kNoTimeout = Timeout::max();

  /// Takes a connected socket.
  explicit Stream(boost::asio::ip::tcp::socket connected);

  /// Reads at least one byte. Yields to the event loop first, so a fast sender cannot monopolize it.
  boost::asio::awaitable<protocol::Result<std::size_t>> read_some(protocol::MutableBytes into, Timeout timeout);
  boost::asio::awaitable<protocol::Result<void>> read_exactly(protocol::MutableBytes into, Timeout timeout);
  boost::asio::awaitable<protocol::Result<void>> write_all(std::span<const protocol::ByteView> pieces, Timeout timeout);
  boost::asio::awaitable<protocol::Result<void>> write_all(protocol::ByteView bytes, Timeout timeout);
  /// Completes the handshake that channel().start_tls() began.
  boost::asio::awaitable<protocol::Result<void>> handshake(Timeout timeout);

  /// As in SocketChannel: they return 0 instead of blocking.
  protocol::Result<std::size_t> try_read(protocol::MutableBytes into);
  protocol::Result<std::size_t> try_write(std::span<const protocol::ByteView> pieces);

  /// Rebinds an idle stream to another event loop.
  protocol::Result<void> move_to(boost::asio::io_context& loop);
  /// Aborts the operations in progress.
  void close();

  bool is_open() const { return socket_.is_open(); }
  /// For options and readiness waits, not for reading and writing.
  boost::asio::ip::tcp::socket& socket() { return socket_; }
  SocketChannel& channel() { return channel_; }

 private:
  /// The timeout of one operation. It starts at the operation's first wait.
  struct Expiry {
    Timeout timeout;
    std::optional<protocol::Instant> at = {};
  };

  boost::asio::awaitable<boost::system::error_code> wait(boost::asio::socket_base::wait_type event, Expiry& expiry);
  boost::asio::awaitable<protocol::Result<std::size_t>> read_before(protocol::MutableBytes into, Expiry& expiry);

  boost::asio::ip::tcp::socket socket_;
  SocketChannel channel_;
};

}  // namespace braid::broker
