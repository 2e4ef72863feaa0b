#pragma once

#include <cstddef>
#include <functional>

#include "broker/bench/client/limits.h"
#include "broker/bench/host/outcome.h"
#include "protocol/base/bytes.h"

namespace braid::bench {

/// Splits what a socket receives into frames, in place.
class Inbox {
 public:
  using Take = std::function<Outcome<>(protocol::ByteView frame)>;

  /// Grows the buffer now, so that no measurement pays for it.
  void reserve(std::size_t bytes);
  /// Reads what is available and calls `take` with each complete frame, without its length prefix. Fails if `take`
  /// does, or if the connection is closed or does not carry frames.
  Outcome<> receive(int socket, const Take& take);

 private:
  Outcome<> take_frames(const Take& take);

  protocol::Bytes memory_ = protocol::Bytes(kInboxBytes);
  std::size_t used_bytes_ = 0;
};

}  // namespace braid::bench
