#pragma once

#include <cstdint>

#include "broker/api/reply.h"
#include "protocol/base/bytes.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/writer.h"

namespace braid::broker {

/// A response that has a length and a body, but no response header.
inline Reply bare_frame(protocol::ByteView body) {
  Reply reply = new_reply(protocol::kFramePrefixBytes + body.size());
  protocol::Writer out(reply.frame);
  out.i32(static_cast<std::int32_t>(body.size()));
  out.bytes(body);
  return reply;
}

}  // namespace braid::broker
