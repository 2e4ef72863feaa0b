#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/bench/host/deadline.h"
#include "broker/bench/host/files.h"
#include "broker/security/sasl/client_security.h"

namespace braid::bench {

struct Address {
  std::string host = "127.0.0.1";
  std::uint16_t port = 0;
  broker::ClientSecurity security = {};  // of Kafka connections to this address

  std::string text() const;
};

/// Parses HOST:PORT or [IPV6]:PORT.
Outcome<Address> parse_address(std::string_view text);

/// Returns a connected, non-blocking TCP socket without Nagle's delay.
Outcome<Descriptor> connect_to(const Address& address, const Deadline& deadline);

/// A loopback port that the kernel assigns to no other socket while this object lives. A server that sets SO_REUSEADDR
/// can still listen on it, also after a restart.
struct ReservedPort {
  Descriptor socket = {};
  Address address = {};
};
/// Reserves `port`, or any free port if it is 0. Fails if a server listens on it.
Outcome<ReservedPort> reserve_port(std::uint16_t port);

/// Sends a short request, and returns all that the server sends until it closes the connection.
Outcome<std::string> exchange_text(const Address& address, std::string_view request, const Deadline& deadline);

}  // namespace braid::bench
