#include "broker/bench/client/inbox.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <variant>

#include "protocol/wire/frame.h"

namespace braid::bench {

void Inbox::reserve(std::size_t bytes) {
  if (bytes > memory_.size()) memory_.resize(bytes);
}

Outcome<> Inbox::receive(int socket, const Take& take) {
  while (true) {
    const std::size_t space = memory_.size() - used_bytes_;
    const ssize_t count = ::recv(socket, memory_.data() + used_bytes_, space, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return {};
    if (count < 0) return system_failure("connection lost");
    if (count == 0) return Failure{"connection closed by the broker"};
    used_bytes_ += static_cast<std::size_t>(count);
    TRY_DO(take_frames(take));
    if (static_cast<std::size_t>(count) < space) return {};  // later bytes raise a new event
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

}  // namespace braid::bench
