#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "broker/transport/stream.h"
#include "protocol/base/bytes.h"

/// Closes a connection without losing responses. A kernel that closes a socket with unread input, or that gets more
/// input afterwards, resets the connection, and the client may lose responses that count as sent.
namespace braid::broker {

/// Ends the broker's sending side. Returns true if linger() must precede the close.
bool shut_down_sending(Stream& stream);
/// Drops input until the client has received all output or is gone, for at most kCloseLingerMsMax. The socket may be
/// closed meanwhile, but must outlive the coroutine.
boost::asio::awaitable<void> linger(boost::asio::ip::tcp::socket& socket, protocol::MutableBytes scratch);

/// Whether the client has closed its side, even if unread bytes come first.
bool has_hung_up(boost::asio::ip::tcp::socket& socket);
/// Whether the kernel has ended the connection. A read does not report a reset that follows the client's FIN.
bool is_disconnected(boost::asio::ip::tcp::socket& socket);

}  // namespace braid::broker
