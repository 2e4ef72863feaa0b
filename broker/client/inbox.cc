#include "broker/client/inbox.h"

#include <boost/asio/error.hpp>
#include <cstring>
#include <variant>

#include "protocol/wire/frame.h"

namespace braid::client {

Failure connection_failure(const boost::system::error_code& error) {
  if (error == boost::asio::error::eof) return {"connection closed by the broker", true};
  return {std::string("connection lost: ").append(error.message()), true};
}

void Inbox::reserve(std::size_t bytes) {
  if (bytes > memory_.size()) memory_.resize(bytes);
}

Outcome<> Inbox::receive(broker::SocketChannel& channel, const Take& take) {
  while (true) {
    const std::size_t space = memory_.size() - used_bytes_;
    const auto count = channel.try_read(protocol::MutableBytes(memory_).last(space));
    if (count.has_error()) return connection_failure(count.error());
    if (*count == 0) return {};
    used_bytes_ += *count;
    TRY_DO(take_frames(take));
    if (*count < space && !encrypted_) return {};  // later bytes raise a new event
  }
}

Outcome<> Inbox::take_frames(const Take& take) {
  protocol::ByteView rest = protocol::ByteView(memory_).first(used_bytes_);
  while (true) {
    const protocol::Split split = protocol::split_frame(rest, kResponseBytesMax);
    if (const auto* more = std::get_if<protocol::NeedMore>(&split)) {
      if (rest.size() < used_bytes_) std::memmove(memory_.data(), rest.data(), rest.size());
      used_bytes_ = rest.size();
      reserve(used_bytes_ + more->missing_bytes);
      return {};
    }
    const auto* frame = std::get_if<protocol::Frame>(&split);
    if (frame == nullptr) return Failure{"the response is not in the Kafka protocol; is this a PLAINTEXT listener?"};
    rest = rest.subspan(frame->consumed_bytes);
    TRY_DO(take(frame->body));
  }
}

}  // namespace braid::client
