#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/net/receive_buffer.h"
#include "broker/runtime/byte_budget.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

/// A whole request. Its bytes are valid until the reader's round ends.
struct ReceivedRequest {
  protocol::MutableBytes frame;               // without the length
  protocol::RecycledBytes* memory = nullptr;  // if set, it holds the frame, and a handler may move it away
  protocol::Instant arrived_at;               // when it first had to wait, or now
};

/// Cuts the input of one connection into frames, and accounts for the bytes that it keeps. One thread.
///
/// Frames are taken in rounds: begin_round(), any number of peek() and pop(), and then end_round() or discard().
/// Between rounds, these invariants hold:
/// - A reader without input holds no memory. Whole frames are handled where they were read, and only the rest is kept.
/// - The kept bytes count against the budget. Its owner reads more of a partial frame only when the whole frame is
///   reserved, so a frame that is being read can always complete.
class RequestReader {
 public:
  /// Why the kept bytes were not handled.
  enum class Rest : std::uint8_t {
    kIncomplete,  // they are less than a frame, or there are none
    kBlocked,     // they wait for earlier requests or for the connection's turn
    kMuted,       // they wait for the end of a throttle
  };

  /// The budget must outlive this object.
  RequestReader(ByteBudget& budget, std::int32_t frame_bytes_max)
      : budget_(&budget), held_(budget, 0), frame_bytes_max_(frame_bytes_max) {}

  /// Changes the limits for a login, and back. The kept bytes count against the new budget after the next round.
  void set_limits(ByteBudget& budget, std::int32_t frame_bytes_max);

  /// What must still be reserved before the rest of a partial frame is read.
  std::size_t lacking_bytes() const;
  /// Takes lacking_bytes() from the budget. Without input, it only checks that the budget has some memory left.
  bool reserve();
  /// After reserve() has failed, for another broker's request: takes the memory from kPeerRequestReserveBytes. Without
  /// input, it limits the next read to the first bytes of a frame.
  bool reserve_beyond_limit();
  /// Takes over memory for which the owner has queued.
  void add_reserved(std::size_t bytes);

  /// Where the rest of a partial frame must be read to. Empty if there is none.
  protocol::MutableBytes own_room();
  /// The part of the loop's buffer to read into when own_room() is empty.
  protocol::MutableBytes shared_room(protocol::MutableBytes scratch) const;
  /// This many bytes were read into own_room().
  void filled(std::size_t bytes) { buffer_.filled(bytes); }

  /// `input` was read elsewhere, and must stay valid until the round ends.
  void begin_round(protocol::MutableBytes input);
  protocol::Split peek() const { return protocol::split_frame(unread_, frame_bytes_max_); }
  /// Removes the frame that peek() has returned.
  ReceivedRequest pop(const protocol::Frame& frame, protocol::Instant now);
  /// Lets the next reads expect frames of this size, and allocate for them at once. Not for an unauthenticated client.
  void expect_frames_of(std::size_t bytes) { last_frame_bytes_ = bytes; }
  /// Keeps the bytes that were not popped.
  void end_round(Rest rest, protocol::Instant now);
  /// Drops all input, and returns its memory.
  void discard();

  Rest rest() const { return rest_; }
  bool has_waiting_request() const { return rest_ != Rest::kIncomplete; }
  bool has_partial_frame() const { return rest_ == Rest::kIncomplete && !buffer_.empty(); }
  /// The kept bytes. Valid until the next call that is not const.
  protocol::ByteView kept() { return buffer_.bytes(); }
  std::size_t held_bytes() const { return held_.bytes(); }
  std::size_t buffered_bytes() const { return buffer_.capacity_bytes(); }

 private:
  void settle_memory();

  ByteBudget* budget_;
  ByteShare held_;
  ReceiveBuffer buffer_;
  protocol::MutableBytes unread_;  // of the round: the end of buffer_, or of the input if buffer_ is empty
  std::size_t missing_bytes_ = 0;  // of a partial frame
  std::size_t last_frame_bytes_ = 0;
  std::optional<protocol::Instant> waits_since_;  // of the first frame
  std::int32_t frame_bytes_max_;
  Rest rest_ = Rest::kIncomplete;
  bool reads_head_only_ = false;
};

}  // namespace braid::broker
