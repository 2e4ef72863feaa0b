#pragma once

#include <cstddef>
#include <functional>

#include "broker/client/limits.h"
#include "broker/client/outcome.h"
#include "broker/transport/socket_channel.h"
#include "protocol/base/bytes.h"

namespace braid::client {

/// Describes an error of SocketChannel.
Failure connection_failure(const boost::system::error_code& error);

/// Splits what a socket receives into frames, in place.
class Inbox {
 public:
  using Take = std::function<Outcome<>(protocol::ByteView frame)>;

  /// With TLS, a short read does not show that the socket is drained.
  explicit Inbox(bool encrypted) : encrypted_(encrypted) {}

  /// Grows the buffer now, so that no measurement pays for it.
  void reserve(std::size_t bytes);
  /// Reads what is available and calls `take` with each complete frame, without its length prefix. Fails if `take`
  /// does, or if the connection is closed or does not carry frames.
  Outcome<> receive(broker::SocketChannel& channel, const Take& take);

 private:
  Outcome<> take_frames(const Take& take);

  const bool encrypted_;
  protocol::Bytes memory_ = protocol::Bytes(kInboxBytes);
  std::size_t used_bytes_ = 0;
};

}  // namespace braid::client
