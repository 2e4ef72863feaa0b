#include "broker/net/request_reader.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/net/limits.h"

namespace braid::broker {

void RequestReader::set_limits(ByteBudget& budget, std::int32_t frame_bytes_max) {
  budget_ = &budget;
  held_ = ByteShare(budget, 0);
  frame_bytes_max_ = frame_bytes_max;
}

std::size_t RequestReader::lacking_bytes() const {
  if (buffer_.empty()) return 0;
  const std::size_t whole = buffer_.size_bytes() + missing_bytes_;
  return whole - std::min(whole, held_.bytes());
}

bool RequestReader::reserve() {
  reads_head_only_ = false;
  const std::size_t bytes = lacking_bytes();
  if (!budget_->try_take(bytes)) return false;
  add_reserved(bytes);
  return true;
}

bool RequestReader::reserve_beyond_limit() {
  reads_head_only_ = buffer_.empty();
  if (reads_head_only_) return true;
  const std::size_t bytes = lacking_bytes();
  if (budget_->used_bytes() + bytes > budget_->limit_bytes() + kPeerRequestReserveBytes) return false;
  budget_->force(bytes);
  add_reserved(bytes);
  return true;
}

void RequestReader::add_reserved(std::size_t bytes) {
  held_.add(bytes);
  settle_memory();
}

protocol::MutableBytes RequestReader::own_room() {
  if (buffer_.empty()) return {};
  return buffer_.room(missing_bytes_, last_frame_bytes_);
}

protocol::MutableBytes RequestReader::shared_room(protocol::MutableBytes scratch) const {
  if (reads_head_only_) return scratch.first(kUnreservedHeadBytes);
  return last_frame_bytes_ < kBulkFrameBytesMin ? scratch : scratch.first(kBulkFrameHeadBytes);
}

void RequestReader::begin_round(protocol::MutableBytes input) {
  if (buffer_.empty()) {
    unread_ = input;
    return;
  }
  buffer_.append(input);
  unread_ = buffer_.bytes();
}

ReceivedRequest RequestReader::pop(const protocol::Frame& frame, protocol::Instant now) {
  const protocol::MutableBytes body = unread_.subspan(protocol::kFramePrefixBytes, frame.body.size());
  unread_ = unread_.subspan(frame.consumed_bytes);
  return {body, buffer_.memory_ending_with(body), std::exchange(waits_since_, std::nullopt).value_or(now)};
}

void RequestReader::end_round(Rest rest, protocol::Instant now) {
  rest_ = unread_.empty() ? Rest::kIncomplete : rest;
  missing_bytes_ = 0;
  if (!unread_.empty()) {
    const protocol::Split split = peek();
    if (const auto* more = std::get_if<protocol::NeedMore>(&split)) {
      missing_bytes_ = more->missing_bytes;
    } else if (!waits_since_) {
      waits_since_ = now;
    }
  }
  if (buffer_.empty()) {
    buffer_.append(unread_);
  } else {
    buffer_.consume(buffer_.size_bytes() - unread_.size());
  }
  unread_ = {};
  settle_memory();
}

void RequestReader::discard() {
  unread_ = {};
  rest_ = Rest::kIncomplete;
  buffer_.consume(buffer_.size_bytes());
  settle_memory();
}

// The reader holds what its buffer takes, and keeps what was reserved for a frame that is still being read.
void RequestReader::settle_memory() {
  const std::size_t kept = buffer_.capacity_bytes();
  const std::size_t whole = has_partial_frame() ? buffer_.size_bytes() + missing_bytes_ : 0;
  held_.become(std::clamp(held_.bytes(), kept, std::max(kept, whole)));
}

}  // namespace braid::broker
