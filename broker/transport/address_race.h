#pragma once

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

#include "broker/transport/dial.h"
#include "protocol/base/result.h"

/// Connecting to a name that has several addresses. As in RFC 8305, the attempts begin one after the other and overlap,
/// and the first that succeeds wins. A silent address then costs little, and a slow one is not given up.
namespace braid::broker {

/// How long an attempt runs alone, unless it fails sooner. Each of the `untried` addresses gets its turn in time.
inline std::chrono::duration<double> next_address_delay(std::chrono::duration<double> time_left, std::size_t untried) {
  constexpr std::chrono::duration<double> kDelayMax{0.25};
  return std::min(kDelayMax, time_left / static_cast<double>(untried + 1));
}

/// Connects to one of the endpoints, on the calling coroutine's loop. Fails with timed_out, or with the error of the
/// last attempt to fail.
boost::asio::awaitable<protocol::Result<boost::asio::ip::tcp::socket>> race_addresses(
    std::vector<boost::asio::ip::tcp::endpoint> endpoints, std::chrono::milliseconds timeout);

/// dial(), beginning with the name's address at index `first`, modulo their number. With it a caller can move on from
/// a server that accepts connections but does not serve them.
boost::asio::awaitable<protocol::Result<Stream>> dial_from(HostPort address, std::size_t first,
                                                           std::shared_ptr<const TlsContext> tls,
                                                           std::chrono::milliseconds timeout);

}  // namespace braid::broker
