#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/bench/host/client_names.h"
#include "tools/bench/host/files.h"

namespace braid::bench {

/// A loopback port that the kernel assigns to no other socket while this object lives. A server that sets SO_REUSEADDR
/// can still listen on it, also after a restart.
struct ReservedPort {
  Descriptor socket = {};
  Address address = {};
};
/// Reserves `port`, or any free port if it is 0. Fails if a server listens on it.
Outcome<ReservedPort> reserve_port(std::uint16_t port);

/// Both ends of a TCP connection on 127.0.0.1. Blocking calls on them give up after a few seconds.
struct SocketPair {
  Descriptor client = {};
  Descriptor server = {};
};
Outcome<SocketPair> connect_over_loopback();

/// Sends a short request, and returns all that the server sends until it closes the connection.
Outcome<std::string> exchange_text(const Address& address, std::string_view request, const Deadline& deadline);

}  // namespace braid::bench
