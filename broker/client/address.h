#pragma once

#include <cstdint>
#include <string>
#include <string_view>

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

/// Parses HOST:PORT or [IPV6]:PORT.
Outcome<Address> parse_address(std::string_view text);

/// Returns a connected, non-blocking TCP socket without Nagle's delay.
Outcome<Descriptor> connect_to(const Address& address, const Deadline& deadline);

}  // namespace braid::client
