#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <compare>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/transport/stream.h"
#include "protocol/base/result.h"

namespace braid::broker {

struct HostPort {
  std::string host;
  std::uint16_t port = 0;

  auto operator<=>(const HostPort&) const = default;
};

/// Resolves and connects on the calling coroutine's loop, and completes a TLS handshake unless `tls` is null. The
/// timeout applies once to resolving and connecting, and once to the handshake.
boost::asio::awaitable<protocol::Result<Stream>> dial(HostPort address, std::shared_ptr<const TlsContext> tls,
                                                      std::chrono::milliseconds timeout);

}  // namespace braid::broker
