#include "broker/net/reply_queue.h"

#include <algorithm>
#include <utility>

#include "broker/limits.h"
#include "broker/net/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {

using protocol::check;
using protocol::Instant;

ReplySlot ReplyQueue::reserve(const RequestTrack& track) {
  constexpr std::size_t kFirstSlots = 1;  // most connections are idle, or have one request at a time
  if (slots_.full()) slots_.set_capacity(std::max(kFirstSlots, 2 * slots_.capacity()));
  Slot slot;
  slot.track = track;
  slots_.push_back(std::move(slot));
  ++unfulfilled_count_;
  return ReplySlot(first_slot_ + slots_.size() - 1);
}

void ReplyQueue::handled(ReplySlot slot, Instant now) {
  if (slot.value >= first_slot_) slots_[slot.value - first_slot_].track.handled_at = now;
}

bool ReplyQueue::hold(ReplySlot slot, std::size_t bytes) {
  if (slot.value < first_slot_) return false;
  Slot& place = slots_[slot.value - first_slot_];
  if (place.ready) return false;
  place.size_bytes += bytes;
  held_bytes_ += bytes;
  return true;
}

void ReplyQueue::fulfil(ReplySlot slot, Reply reply, Instant now) {
  check(slot.value >= first_slot_ && slot.value - first_slot_ < slots_.size(), "the slot was reserved and is not sent");
  Slot& place = slots_[slot.value - first_slot_];
  check(!place.ready, "a slot is fulfilled once");
  place.ready = true;
  held_bytes_ -= place.size_bytes;
  place.reply = std::move(reply);
  place.size_bytes = place.reply.size_bytes();
  place.track.ready_at = now;
  queued_bytes_ += place.size_bytes;
  fetch_memory_bytes_ += place.reply.share.bytes();
  --unfulfilled_count_;
  if (slot.value == first_slot_) look_at_first(now);
}

void ReplyQueue::skip(ReplySlot slot, Instant now) { fulfil(slot, Reply{}, now); }

std::size_t ReplyQueue::gather(std::span<protocol::ByteView> out) const {
  std::size_t count = 0;
  std::size_t already_sent = sent_of_first_;
  SentHoles sent_holes = sent_holes_of_first_;
  for (const Slot& slot : slots_) {
    const bool is_mapped = !slot.reply.files.empty();
    if (!slot.ready || count == out.size() || (is_mapped && count > 0)) break;
    count += pieces_of(slot.reply, std::exchange(already_sent, 0), out.subspan(count), std::exchange(sent_holes, {}));
    if (is_mapped) break;
  }
  return count;
}

std::vector<protocol::ByteView> ReplyQueue::next_holes(std::size_t bytes) const {
  std::vector<protocol::ByteView> holes;
  for (const protocol::Hole& hole : std::span(slots_.front().reply.holes).subspan(sent_holes_of_first_.count)) {
    if (!holes.empty()) bytes -= std::min(bytes, hole.bytes.size());
    holes.push_back(hole.bytes);
    if (bytes == 0) break;
  }
  return holes;
}

std::size_t ReplyQueue::sent(std::size_t bytes, Instant now) {
  std::size_t complete = 0;
  while (bytes > 0) {
    check(has_output(), "no more is sent than was gathered");
    const std::size_t left = first_unsent_bytes();
    const std::size_t taken = std::min(left, bytes);
    bytes -= taken;
    sent_of_first_ += taken;
    if (taken < left) {
      sent_holes_of_first_.advance(slots_.front().reply, sent_of_first_);
      break;
    }
    sent_holes_of_first_ = {};
    queued_bytes_ -= sent_of_first_;
    sent_of_first_ = 0;
    pop(now);
    ++complete;
    look_at_first(now);
  }
  return complete;
}

std::size_t ReplyQueue::sendable_count() const {
  return static_cast<std::size_t>(std::ranges::find(slots_, false, &Slot::ready) - slots_.begin());
}

void ReplyQueue::for_each_copied_piece(const std::function<void(std::size_t, protocol::ByteView)>& visit) const {
  std::size_t distance = 0;
  std::vector<protocol::ByteView> pieces;
  for (std::size_t index = 0, count = sendable_count(); index < count; ++index) {
    const Reply& reply = slots_[index].reply;
    const std::size_t sent_bytes = index == 0 ? sent_of_first_ : 0;
    if (reply.memory.empty()) {
      distance += slots_[index].size_bytes - sent_bytes;
      continue;
    }
    pieces.resize(2 * reply.holes.size() + 1);
    for (const protocol::ByteView piece : std::span(pieces).first(pieces_of(reply, sent_bytes, pieces))) {
      if (reply.files.find(piece) == nullptr) visit(distance, piece);
      distance += piece.size();
    }
  }
}

void ReplyQueue::release_copies(std::size_t count) {
  for (std::size_t index = 0; index < count; ++index) {
    Reply& reply = slots_[index].reply;
    reply.memory.clear();
    const std::size_t page_table_bytes =
        reply.files.empty() ? 0 : slots_[index].size_bytes / kMappedBytesPerPageTableByte;
    const std::size_t needed = reply.frame.size() + reply.holes.size() * sizeof(protocol::Hole) + page_table_bytes;
    const std::size_t spare = reply.share.bytes() - std::min(reply.share.bytes(), needed);
    reply.share.become(reply.share.bytes() - spare);
    fetch_memory_bytes_ -= spare;
  }
}

bool ReplyQueue::has_output() const { return !slots_.empty() && slots_.front().ready; }

std::size_t ReplyQueue::ready_memory_bytes() const {
  return queued_bytes_ + (slots_.size() - unfulfilled_count_) * kRequestOverheadBytes;
}

std::size_t ReplyQueue::memory_bytes() const {
  return queued_bytes_ + held_bytes_ + slots_.size() * kRequestOverheadBytes;
}

void ReplyQueue::pop(Instant now) {
  Slot& first = slots_.front();
  counters_.done(first.track, first.size_bytes, first.reply.errors, now);
  fetch_memory_bytes_ -= first.reply.share.bytes();
  recycle(std::move(first.reply));
  slots_.pop_front();
  ++first_slot_;
  if (slots_.capacity() > kShallowPipelineRequestsMax && slots_.size() <= slots_.capacity() / 4)
    slots_.set_capacity(slots_.capacity() / 2);
}

void ReplyQueue::look_at_first(Instant now) {
  while (!slots_.empty() && slots_.front().ready) {
    slots_.front().track.first_at = now;
    if (!slots_.front().reply.empty()) return;
    pop(now);
  }
}

}  // namespace braid::broker
