#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/replication/protocol/stream_codec.h"
#include "protocol/base/check.h"
#include "protocol/wire/frame.h"

/// The oracle: a message has exactly one encoding.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace protocol = braid::protocol;
  const protocol::ByteView body = std::as_bytes(std::span(data, size));
  const auto message = braid::broker::decode_stream_message(body);
  if (message.has_error()) return 0;
  protocol::Bytes frame(braid::broker::stream_frame_bytes(*message));
  braid::broker::encode_stream_frame(*message, frame);
  protocol::check(std::ranges::equal(std::span(frame).subspan(protocol::kFramePrefixBytes), body),
                  "a decoded message encodes to the same bytes");
  return 0;
}
