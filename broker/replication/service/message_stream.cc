#include "broker/replication/service/message_stream.h"

#include <algorithm>
#include <bit>
#include <boost/asio/error.hpp>
#include <utility>
#include <variant>

#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/limits.h"
#include "broker/runtime/mailbox.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

protocol::Result<std::shared_ptr<MessageStream>> MessageStream::start(Stream stream, Loops loops,
                                                                      Stream::Timeout write_timeout) {
  TRY_DO(stream.move_to(loops.socket));
  auto started = std::make_shared<MessageStream>(loops);
  auto deliver = [&lane = Mailbox::of(loops.lane), weak = std::weak_ptr(started)](std::unique_ptr<StreamInput> input) {
    lane.post([weak, moved = std::move(input)] mutable {
      const std::shared_ptr<MessageStream> self = weak.lock();
      if (self == nullptr) return;
      self->inbox_.push_back(std::move(moved));
      self->arrived_.fire();
    });
  };
  auto pump = std::make_shared<StreamPump>(std::move(stream), loops.socket,
                                           StreamPump::Options{.write_timeout = write_timeout,
                                                               .flow = started->flow_,
                                                               .defers_copies = &loops.socket != &loops.lane,
                                                               .deliver = std::move(deliver)});
  started->pump_ = pump;
  spawn(loops.socket, StreamPump::run(std::move(pump)));
  return started;
}

template <class Action>
void MessageStream::on_pump(Action action) {
  Mailbox::of(socket_loop_).post([weak = pump_, moved = std::move(action)] {
    if (const std::shared_ptr<StreamPump> pump = weak.lock()) moved(*pump);
  });
}

void MessageStream::send(const StreamMessage& message, const std::shared_ptr<const MappedChunk>& chunk) {
  if (!is_open_) return;
  const std::size_t frame_bytes = stream_frame_bytes(message);
  flow_->unsent_bytes.fetch_add(frame_bytes);
  const auto* const append = std::get_if<StreamAppend>(&message);
  const bool is_mapped = append != nullptr && chunk != nullptr && chunk->files.find(append->batch.bytes) != nullptr;
  const bool is_lent =
      append != nullptr && append->batch.loan != nullptr && append->batch.bytes.size() >= storage::kLentBatchBytesMin;
  const std::size_t copied_bytes = is_mapped || is_lent ? frame_bytes - append->batch.bytes.size() : frame_bytes;

  // The buffer never grows, because a vector with this allocator would move its contents one byte at a time.
  protocol::RecycledBytes& frames = output_.frames;
  if (const std::size_t needed_bytes = frames.size() + copied_bytes; needed_bytes > frames.capacity()) {
    flush();
    const std::size_t expected_bytes = std::max({last_frames_bytes_, needed_bytes, kStreamSendBufferBytes});
    frames.reserve(std::max(copied_bytes, std::min(std::bit_ceil(expected_bytes), kStreamFrameReservedBytesMax)));
  }
  frames.resize(frames.size() + copied_bytes);
  const protocol::MutableBytes into = protocol::MutableBytes(frames).last(copied_bytes);
  if (!is_mapped && !is_lent) return encode_stream_frame(message, into);
  const ReplicaBatch& batch = append->batch;
  encode_stream_frame_head(*append, into);
  if (is_mapped) return output_.lent.push_back({frames.size(), batch.bytes, chunk, true, chunk.get()});
  output_.lent.push_back({frames.size(), batch.bytes, batch.loan->owner, batch.loan->copies == nullptr});
}

void MessageStream::flush() {
  if (output_.frames.empty()) return;
  last_frames_bytes_ = output_.frames.size();
  on_pump([output = std::exchange(output_, {})](StreamPump& pump) { pump.write(output); });
}

void MessageStream::close() {
  if (!std::exchange(is_open_, false)) return;
  output_ = {};
  on_pump([reset = resets_](StreamPump& pump) { pump.close(reset); });
  arrived_.fire();
}

const StreamMessage* MessageStream::next() {
  return input_ != nullptr && next_message_ < input_->messages.size() ? &input_->messages[next_message_++] : nullptr;
}

void MessageStream::release_input() {
  if (input_ == nullptr) return;
  const std::size_t cost = std::exchange(input_, nullptr)->cost_bytes;
  const std::size_t before = flow_->unprocessed_bytes.fetch_sub(cost);
  if (before >= kStreamReadAheadBytes && before - cost < kStreamReadAheadBytes)
    on_pump([](StreamPump& pump) { pump.resume(); });
}

boost::asio::awaitable<protocol::Result<void>> MessageStream::read(Stream::Timeout timeout) {
  release_input();
  Trigger::Duration patience = Trigger::Duration::max();
  if (timeout != Stream::kNoTimeout) patience = timeout;
  while (is_open_ && inbox_.empty()) {
    const bool fired = co_await arrived_.wait(patience);
    if (!fired) co_return make_error_code(boost::asio::error::timed_out);
  }
  if (!is_open_) co_return make_error_code(boost::asio::error::operation_aborted);
  if (inbox_.front()->error) co_return inbox_.front()->error;
  input_ = std::move(inbox_.front());
  inbox_.pop_front();
  next_message_ = 0;
  co_return protocol::ok();
}

}  // namespace braid::broker
