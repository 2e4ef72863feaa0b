#include "broker/api/reply.h"

#include "broker/limits.h"
#include "broker/runtime/mailbox.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

using protocol::ByteView;

namespace {

std::vector<Reply>& recycled_replies() {
  thread_local std::vector<Reply> replies;
  return replies;
}

}  // namespace

std::size_t Reply::size_bytes() const {
  std::size_t bytes = frame.size();
  for (const protocol::Hole& hole : holes) bytes += hole.bytes.size();
  return bytes;
}

void SentHoles::advance(const Reply& reply, std::size_t sent_bytes) {
  for (; count < reply.holes.size(); ++count) {
    const protocol::Hole& hole = reply.holes[count];
    if (hole.at + bytes + hole.bytes.size() > sent_bytes) return;
    bytes += hole.bytes.size();
  }
}

std::size_t pieces_of(const Reply& reply, std::size_t skip, std::span<ByteView> out, SentHoles sent) {
  skip -= sent.bytes;
  std::size_t count = 0;
  const auto show = [&](ByteView piece) {
    if (skip >= piece.size()) {
      skip -= piece.size();
    } else if (count < out.size()) {
      out[count++] = piece.subspan(std::exchange(skip, 0));
    }
    return count < out.size();
  };
  const ByteView own(reply.frame);
  std::size_t shown = 0;
  for (const protocol::Hole& hole : std::span(reply.holes).subspan(sent.count)) {
    if (!show(own.subspan(shown, hole.at - shown)) || !show(hole.bytes)) return count;
    shown = hole.at;
  }
  show(own.subspan(shown));
  return count;
}

Reply new_reply(std::size_t frame_bytes) {
  Reply reply;
  if (auto& kept = recycled_replies(); !kept.empty()) {
    reply = std::move(kept.back());
    kept.pop_back();
  }
  reply.frame.resize(frame_bytes);
  return reply;
}

void recycle(Reply&& reply) {
  Reply over = std::move(reply);
  auto& kept = recycled_replies();
  const std::size_t bytes = over.frame.capacity() + over.holes.capacity() * sizeof(protocol::Hole);
  if (over.frame.empty() || bytes > kRecycledReplyBytesMax || kept.size() >= kRecycledRepliesMax) return;
  over.frame.clear();
  over.holes.clear();
  over.memory.clear();
  over.files = {};
  over.errors = {};
  over.throttle_ms = 0;
  over.share.reset();
  kept.push_back(std::move(over));
}

void EffectNotice::give() const {
  Mailbox::of(*address_.loop).post([weak = address_.sink, slot = slot_] {
    if (const std::shared_ptr<ReplySink> sink = weak.lock()) sink->took_effect(slot);
  });
}

void ReplyPromise::complete(Completion completion) {
  std::shared_ptr<ReplySink> sink = address_.sink.lock();
  if (!sink) return;
  if (address_.loop->get_executor().running_in_this_thread()) {
    sink->complete(slot_, std::move(completion));
    return;
  }
  // In recycled memory, because a Job would put so large a capture on the heap.
  auto boxed = std::allocate_shared<Completion>(protocol::RecyclingAllocator<Completion>(), std::move(completion));
  Mailbox::of(*address_.loop).post([owner = std::move(sink), slot = slot_, moved = std::move(boxed)] {
    owner->complete(slot, std::move(*moved));
  });
}

}  // namespace braid::broker
