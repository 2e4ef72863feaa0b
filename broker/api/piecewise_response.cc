#include "broker/api/piecewise_response.h"

#include <algorithm>
#include <cstdint>

#include "broker/api/limits.h"
#include "broker/api/response_memory.h"
#include "broker/limits.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

void PiecewiseResponse::start(std::size_t empty_bytes, std::size_t count) {
  constexpr std::size_t kCountBytesMax = 5;
  const bool is_flexible = head_.api->response_header_version(head_.version) == 1;
  tags_bytes_ = is_flexible ? 1 : 0;
  prefix_bytes_ = empty_bytes - tags_bytes_;
  missing_count_ = count;
  const std::size_t throttle_bytes = prefix_bytes_ - (is_flexible ? 1 : sizeof(std::int32_t));
  protocol::check(throttle_bytes == 0 || throttle_bytes == sizeof head_.throttle_ms,
                  "only the throttle time precedes the elements of a piecewise response");

  reply_.frame.resize(reply_header_bytes(head_) + throttle_bytes + kCountBytesMax);
  protocol::Writer out(reply_.frame);
  write_reply_header(head_, 0, out);
  if (throttle_bytes > 0) out.i32(head_.throttle_ms);
  if (is_flexible) {
    out.unsigned_varint(static_cast<std::uint32_t>(count + 1));
  } else {
    out.i32(static_cast<std::int32_t>(count));
  }
  reply_.frame.resize(out.position());
}

void PiecewiseResponse::append(protocol::ByteView encoded) {
  protocol::check(missing_count_ > 0, "a piecewise response gets no more elements than it has announced");
  --missing_count_;
  const protocol::ByteView element = encoded.subspan(prefix_bytes_, encoded.size() - prefix_bytes_ - tags_bytes_);
  element_bytes_ += element.size();
  if (element_bytes_ <= kResponsePieceBytes) {
    reply_.frame.insert(reply_.frame.end(), element.begin(), element.end());
    return;
  }
  for (protocol::ByteView rest = element; !rest.empty();) {
    if (reply_.memory.empty() || reply_.memory.back().size() == kResponsePieceBytes)
      reply_.memory.emplace_back().reserve(kResponsePieceBytes);
    protocol::RecycledBytes& piece = reply_.memory.back();
    const protocol::ByteView part = rest.first(std::min(rest.size(), kResponsePieceBytes - piece.size()));
    piece.insert(piece.end(), part.begin(), part.end());
    rest = rest.subspan(part.size());
  }
}

boost::asio::awaitable<bool> PiecewiseResponse::pace() {
  if (element_bytes_ > response_bytes_max()) co_return false;
  // The final size is unknown. Asking for the most that a response may get keeps all but two of them waiting.
  if (element_bytes_ > kReplyBytesQueuedMax && reply_.share.bytes() == 0)
    reply_.share = co_await take_response_memory(node_, response_bytes_max());
  reply_.share.become(std::max(reply_.share.bytes(), element_bytes_));
  if (element_bytes_ - yielded_at_bytes_ >= kResponsePieceBytes) {
    yielded_at_bytes_ = element_bytes_;
    co_await yield_to_own_loop();
  }
  co_return true;
}

Reply PiecewiseResponse::finish() && {
  protocol::check(missing_count_ == 0, "a piecewise response has all the elements that it has announced");
  for (const protocol::RecycledBytes& piece : reply_.memory) reply_.holes.push_back({reply_.frame.size(), piece});
  reply_.frame.insert(reply_.frame.end(), tags_bytes_, std::byte{0});
  protocol::Writer out(reply_.frame);
  write_reply_header(head_, reply_.size_bytes() - protocol::kFramePrefixBytes, out);
  reply_.share.become(reply_.size_bytes());
  return std::move(reply_);
}

}  // namespace braid::broker
