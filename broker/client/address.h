#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/deadline.h"
#include "broker/security/sasl/client_security.h"
#include "storage/env/descriptor.h"

namespace braid::client {

using storage::Descriptor;

struct Address {
  std::string host = "127.0.0.1";
  std::uint16_t port = 0;
  broker::ClientSecurity security = {};  // of Kafka connections to this address

  std::string text() const;
};

/// Parses a bootstrap server as Kafka's clients do: HOST:PORT or [IPV6]:PORT, after a SCHEME:// that has no effect.
Outcome<Address> parse_address(std::string_view text);
/// Parses a comma-separated list of them. Empty items are skipped, but the list must have an address.
Outcome<std::vector<Address>> parse_addresses(std::string_view list);

/// One of the addresses of a host name.
struct SocketAddress {
  sockaddr_storage storage = {};
  socklen_t size = 0;
};
/// At least one, in the order in which they should be tried. Blocks.
Outcome<std::vector<SocketAddress>> resolve(const Address& address);

/// The blocking form of broker::race_addresses(). Returns a connected, non-blocking TCP socket without Nagle's delay.
/// It rotates `targets` so that the one that has accepted comes last. `name` is for messages.
Outcome<Descriptor> connect_to_any(std::vector<SocketAddress>& targets, const std::string& name,
                                   const Deadline& deadline);
/// Resolves the address and does that.
Outcome<Descriptor> connect_to(const Address& address, const Deadline& deadline);

}  // namespace braid::client
