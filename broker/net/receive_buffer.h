#pragma once

#include <cstddef>

#include "protocol/base/bytes.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// Received bytes of one connection that are no whole frame yet. It grows with what was received, never by what a
/// length announces, and holds no memory when it is empty. One thread.
class ReceiveBuffer {
 public:
  bool empty() const { return begin_ == end_; }
  /// Until the next call that is not const.
  protocol::MutableBytes bytes() { return protocol::MutableBytes(memory_).subspan(begin_, end_ - begin_); }
  std::size_t capacity_bytes() const { return memory_.capacity(); }
  std::size_t size_bytes() const { return end_ - begin_; }

  void append(protocol::ByteView bytes);
  /// Room behind the bytes for a read, of at most `wanted_bytes` and at least one; filled() says how much was read.
  /// A client whose previous frame was large gets memory for a similar one at once.
  protocol::MutableBytes room(std::size_t wanted_bytes, std::size_t previous_frame_bytes = 0);
  void filled(std::size_t bytes);
  /// Drops the first ones.
  void consume(std::size_t bytes);
  /// The memory, if `frame` is the last thing in it; otherwise null. Whoever moves it away must consume() all bytes.
  protocol::RecycledBytes* memory_ending_with(protocol::ByteView frame) {
    return !empty() && frame.data() + frame.size() == memory_.data() + end_ ? &memory_ : nullptr;
  }

 private:
  void make_room(std::size_t bytes);
  std::size_t size() const { return size_bytes(); }

  protocol::RecycledBytes memory_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace braid::broker
