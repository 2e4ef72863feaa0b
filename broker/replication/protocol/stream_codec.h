#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/replication/protocol/stream_message.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

/// A stream is a sequence of frames as in Kafka's protocol (protocol/wire/frame.h), with one message in each.
namespace braid::broker {

inline constexpr std::int16_t kStreamVersion = 0;

/// The size of the message's frame, including the length prefix.
std::size_t stream_frame_bytes(const StreamMessage& message);

/// Writes the frame to `out`, which has stream_frame_bytes() bytes.
void encode_stream_frame(const StreamMessage& message, protocol::MutableBytes out);

/// Writes the frame without the batch's bytes, which end it. `out` is that much shorter.
void encode_stream_frame_head(StreamAppend append, protocol::MutableBytes out);

/// Decodes a frame without its length prefix. The message borrows from `body`. Fails with malformed.
/// The contents of batches and snapshots are not validated.
protocol::Result<StreamMessage> decode_stream_message(protocol::ByteView body);

}  // namespace braid::broker
