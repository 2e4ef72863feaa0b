#include "broker/replication/service/message_stream.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <cstring>
#include <variant>

#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/limits.h"
#include "protocol/base/errc.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

void MessageStream::send(const StreamMessage& message) {
  if (!is_open()) return;
  const std::size_t bytes = stream_frame_bytes(message);
  if (queued_.empty() || queued_.back().size() + bytes > queued_.back().capacity())
    queued_.emplace_back().reserve(std::max(bytes, kStreamSendBufferBytes));
  protocol::RecycledBytes& buffer = queued_.back();
  buffer.resize(buffer.size() + bytes);
  encode_stream_frame(message, protocol::MutableBytes(buffer).last(bytes));
  unsent_bytes_ += bytes;
}

void MessageStream::flush() {
  if (queued_.empty() || !writing_.empty() || !is_open()) return;
  writing_.swap(queued_);
  unwritten_.assign(writing_.begin(), writing_.end());
  const protocol::Result<std::size_t> written = stream_.try_write(unwritten_);
  if (written.has_error()) return fail(written.error());
  unsent_bytes_ -= *written;
  if (unsent_bytes_ == 0) return writing_.clear();

  auto first = unwritten_.begin();
  std::size_t skipped = *written;
  for (; skipped >= first->size(); ++first) skipped -= first->size();
  *first = first->subspan(skipped);
  unwritten_.erase(unwritten_.begin(), first);
  boost::asio::co_spawn(stream_.socket().get_executor(), finish_write(shared_from_this()), boost::asio::detached);
}

boost::asio::awaitable<void> MessageStream::finish_write(std::shared_ptr<MessageStream> self) {
  const std::span<const protocol::ByteView> pieces = self->unwritten_;
  const protocol::Result<void> written = co_await self->stream_.write_all(pieces, self->write_timeout_);
  if (written.has_error()) co_return self->fail(written.error());
  for (const protocol::ByteView piece : pieces) self->unsent_bytes_ -= piece.size();
  self->writing_.clear();
  self->flush();
}

void MessageStream::reset_on_close() {
  boost::system::error_code ignored;  // the peer then finds out with its next heartbeat
  stream_.socket().set_option(boost::asio::socket_base::linger(true, 0), ignored);
}

void MessageStream::fail(const boost::system::error_code& error) {
  write_error_ = error;
  close();
}

protocol::Result<std::optional<StreamMessage>> MessageStream::next(std::int32_t frame_bytes_max) {
  const protocol::Split split =
      protocol::split_frame(protocol::ByteView(received_).first(received_end_).subspan(parsed_end_), frame_bytes_max);
  if (std::holds_alternative<protocol::BadFrame>(split)) return make_error_code(protocol::Errc::too_large);
  const auto* const frame = std::get_if<protocol::Frame>(&split);
  if (frame == nullptr) return std::optional<StreamMessage>{};
  parsed_end_ += frame->consumed_bytes;
  TRY(StreamMessage message, decode_stream_message(frame->body));
  return std::optional(std::move(message));
}

void MessageStream::make_space() {
  if (parsed_end_ > 0) std::memmove(received_.data(), received_.data() + parsed_end_, received_end_ - parsed_end_);
  received_end_ -= std::exchange(parsed_end_, 0);
  const bool is_oversized = received_end_ == 0 && received_.size() > kStreamReceiveKeptBytesMax;
  if (received_end_ < received_.size() && !is_oversized) return;
  protocol::RecycledBytes resized(std::max(2 * received_end_, kStreamReceiveBytes));
  std::copy_n(received_.data(), received_end_, resized.data());
  received_.swap(resized);
}

boost::asio::awaitable<protocol::Result<void>> MessageStream::read(Stream::Timeout timeout) {
  make_space();
  const protocol::MutableBytes space = protocol::MutableBytes(received_).subspan(received_end_);
  const protocol::Result<std::size_t> count = co_await stream_.read_some(space, timeout);
  if (write_error_) co_return write_error_;
  if (count.has_error()) co_return count.error();
  received_end_ += *count;
  co_return protocol::ok();
}

}  // namespace braid::broker
