#include "broker/net/receive_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/limits.h"
#include "broker/net/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {

using protocol::check;

void ReceiveBuffer::append(protocol::ByteView bytes) {
  if (bytes.empty()) return;
  make_room(bytes.size());
  std::memcpy(memory_.data() + end_, bytes.data(), bytes.size());
  end_ += bytes.size();
}

protocol::MutableBytes ReceiveBuffer::room(std::size_t wanted_bytes, std::size_t previous_frame_bytes) {
  wanted_bytes = std::max<std::size_t>(wanted_bytes, 1);
  // As much again as was received, and only when what is there is used up: however few bytes come at a time, each is
  // moved once or twice.
  if (memory_.size() == end_) {
    const bool is_bulk = std::max(size(), previous_frame_bytes) >= kBulkFrameBytesMin &&
                         wanted_bytes <= std::max(kBulkFrameRestBytesMax, 2 * previous_frame_bytes);
    make_room(is_bulk ? wanted_bytes : std::min(wanted_bytes, std::max(size(), kReceiveFirstBytes)));
  }
  return {memory_.data() + end_, std::min(wanted_bytes, memory_.size() - end_)};
}

void ReceiveBuffer::filled(std::size_t bytes) {
  check(bytes <= memory_.size() - end_, "no more is filled than there was room");
  end_ += bytes;
}

void ReceiveBuffer::consume(std::size_t bytes) {
  check(bytes <= size(), "no more is consumed than there is");
  begin_ += bytes;
  if (!empty()) return;
  memory_ = protocol::RecycledBytes();  // {} would keep its capacity
  begin_ = end_ = 0;
}

void ReceiveBuffer::make_room(std::size_t bytes) {
  if (memory_.size() - end_ >= bytes) return;
  const std::size_t kept_bytes = size();
  if (memory_.size() - kept_bytes >= bytes) {
    std::memmove(memory_.data(), memory_.data() + begin_, kept_bytes);
  } else {
    protocol::RecycledBytes larger(kept_bytes + bytes);
    if (kept_bytes > 0) std::memcpy(larger.data(), memory_.data() + begin_, kept_bytes);
    memory_ = std::move(larger);
  }
  begin_ = 0;
  end_ = kept_bytes;
}

}  // namespace braid::broker
