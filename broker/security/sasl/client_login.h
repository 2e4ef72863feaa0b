#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "broker/security/sasl/client_security.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The TLS handshake and the SASL session of one blocking client connection. One thread.
class ClientLogin {
 public:
  explicit ClientLogin(ClientSecurity security) : security_(std::move(security)) {}

  /// Secures a newly connected socket. Blocks for at most `timeout`, and for the request of an OAuth token.
  Outcome<SocketChannel> start(int descriptor, const std::string& host, std::chrono::milliseconds timeout);
  /// Whether half of the session lifetime that the broker set has passed. It closes a connection that sends any
  /// request but a login after the end.
  bool needs_renewal() const;
  /// Logs in again (KIP-368), on a channel that has no request in flight. After a failure the channel is unusable.
  Outcome<> renew(SocketChannel& channel, std::chrono::milliseconds timeout);

 private:
  ClientSecurity security_;
  std::optional<protocol::Instant> renew_at_;
};

}  // namespace braid::broker
