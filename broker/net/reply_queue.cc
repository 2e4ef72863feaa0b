#include "broker/net/reply_queue.h"

#include <algorithm>
#include <utility>

#include "broker/limits.h"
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
  check(released_count_ == 0, "only a reply that has its bytes is gathered");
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

void ReplyQueue::trim() {
  for (Slot& slot : slots_) {
    Reply& reply = slot.reply;
    std::size_t owned = reply.frame.size() + reply.holes.size() * sizeof(protocol::Hole);
    for (const protocol::RecycledBytes& records : reply.memory) owned += records.size();
    if (reply.share.bytes() <= owned) continue;
    fetch_memory_bytes_ -= reply.share.bytes() - owned;
    reply.share.become(owned);
  }
}

UnsavedOutput ReplyQueue::unsaved_output() const {
  UnsavedOutput output;
  output.reply_count = sendable_count();
  while (output.reply_count > released_count_ && slots_[output.reply_count - 1].reply.share.bytes() == 0)
    --output.reply_count;
  std::size_t skipped_bytes = released_count_ == 0 ? sent_of_first_ : 0;
  std::vector<protocol::ByteView> pieces;
  for (std::size_t index = released_count_; index < output.reply_count; ++index) {
    const Reply& reply = slots_[index].reply;
    pieces.resize(2 * reply.holes.size() + 1);
    for (const protocol::ByteView piece : std::span(pieces).first(pieces_of(reply, 0, pieces))) {
      const std::size_t sent_bytes = std::min(skipped_bytes, piece.size());
      skipped_bytes -= sent_bytes;
      if (sent_bytes == piece.size()) continue;
      const bool is_mapped = reply.files.find(piece) != nullptr;
      if (is_mapped) output.sent_bytes += sent_bytes;
      output.pieces.push_back({is_mapped ? piece : piece.subspan(sent_bytes), is_mapped});
    }
  }
  return output;
}

void ReplyQueue::release(std::size_t count) {
  for (; released_count_ < count; ++released_count_) {
    Reply& reply = slots_[released_count_].reply;
    fetch_memory_bytes_ -= reply.share.bytes();
    reply.share.reset();
    reply.frame = protocol::Bytes();
    reply.holes = std::vector<protocol::Hole>();
    reply.memory = std::vector<protocol::RecycledBytes>();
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
  if (released_count_ > 0) --released_count_;
  if (slots_.capacity() > kShallowPipelineRequestsMax && slots_.size() <= slots_.capacity() / 4)
    slots_.set_capacity(slots_.capacity() / 2);
}

void ReplyQueue::look_at_first(Instant now) {
  while (!slots_.empty() && slots_.front().ready) {
    slots_.front().track.first_at = now;
    if (slots_.front().size_bytes > 0) return;
    pop(now);
  }
}

}  // namespace braid::broker
