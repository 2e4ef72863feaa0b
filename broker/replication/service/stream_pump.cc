#include "broker/replication/service/stream_pump.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <variant>

#include "broker/partition/read/mapped_reads.h"
#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/transport/mapped_write.h"
#include "protocol/base/errc.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

using boost::system::error_code;
using protocol::ByteView;

StreamPump::StreamPump(Stream stream, boost::asio::io_context& loop, Options options)
    : stream_(std::move(stream)),
      options_(std::move(options)),
      copies_(options_.defers_copies ? std::make_shared<storage::CopyQueue>() : nullptr),
      loop_(loop),
      resumed_(loop),
      may_write_(loop),
      received_(std::make_shared<protocol::RecycledBytes>()) {}

boost::asio::awaitable<void> StreamPump::run(std::shared_ptr<StreamPump> self) {
  const error_code error = co_await self->read_all();
  auto last = std::make_unique<StreamInput>();
  last->error = self->write_error_ ? self->write_error_ : error;
  self->options_.deliver(std::move(last));
  while (self->stream_.is_open()) static_cast<void>(co_await self->resumed_.wait());  // the lane may still respond
}

void StreamPump::close(bool reset) {
  error_code ignored;  // the peer then finds out with its next heartbeat
  if (reset) stream_.socket().set_option(boost::asio::socket_base::linger(true, 0), ignored);
  stream_.close();
  resume();
}

void StreamPump::fail(const error_code& error) {
  if (stream_.is_open()) write_error_ = error;
  close(false);
}

// -- reading

boost::asio::awaitable<error_code> StreamPump::read_all() {
  while (true) {
    while (options_.flow->unprocessed_bytes.load() >= kStreamReadAheadBytes && stream_.is_open())
      static_cast<void>(co_await resumed_.wait());
    make_space();
    const protocol::MutableBytes space = protocol::MutableBytes(*received_).subspan(received_end_);
    const protocol::Result<std::size_t> count = co_await stream_.read_some(space, Stream::kNoTimeout);
    if (count.has_error()) co_return count.error();
    received_end_ += *count;
    if (copies_ != nullptr) copies_->help();

    auto input = std::make_unique<StreamInput>();
    const std::size_t parsed_before = parsed_end_;
    const error_code error = parse(*input);
    input->cost_bytes =
        parsed_end_ - parsed_before + sizeof(StreamInput) + sizeof(StreamMessage) * input->messages.size();
    options_.flow->unprocessed_bytes.fetch_add(input->cost_bytes);
    options_.deliver(std::move(input));
    if (error) co_return error;
  }
}

/// Delivered messages point into the buffer, so an incomplete frame that does not fit moves to a new one.
void StreamPump::make_space() {
  const std::size_t free_bytes = received_->size() - received_end_;
  const bool grows_by_doubling = missing_bytes_ > kStreamFrameReservedBytesMax;
  if (free_bytes > 0 && (free_bytes >= missing_bytes_ || grows_by_doubling)) return;
  const std::size_t kept = received_end_ - parsed_end_;
  const std::size_t needed = grows_by_doubling ? 2 * kept : kept + missing_bytes_ + kStreamNextFrameBytes;
  auto next = std::make_shared<protocol::RecycledBytes>(std::max(needed, kStreamReceiveBytes));
  if (kept > 0) std::memcpy(next->data(), received_->data() + parsed_end_, kept);
  received_ = std::move(next);
  parsed_end_ = 0;
  received_end_ = kept;
}

error_code StreamPump::parse(StreamInput& input) {
  input.loan = {received_, copies_};
  while (true) {
    const protocol::Split split = protocol::split_frame(ByteView(*received_).first(received_end_).subspan(parsed_end_),
                                                        has_hello_ ? kStreamFrameBytesMax : kStreamHelloBytesMax);
    if (std::holds_alternative<protocol::BadFrame>(split)) return make_error_code(protocol::Errc::too_large);
    if (const auto* const more = std::get_if<protocol::NeedMore>(&split)) {
      missing_bytes_ = more->missing_bytes;
      return {};
    }
    const auto& frame = std::get<protocol::Frame>(split);
    parsed_end_ += frame.consumed_bytes;
    has_hello_ = true;
    protocol::Result<StreamMessage> message = decode_stream_message(frame.body);
    if (message.has_error()) return message.error();
    if (auto* const append = std::get_if<StreamAppend>(&*message)) {
      ReplicaBatch& batch = append->batch;
      batch.loan = &input.loan;
      batch.crc_verified =
          batch.bytes.size() >= protocol::kBatchHeaderBytes && protocol::RecordBatch(batch.bytes).crc_matches();
    }
    input.messages.push_back(*std::move(message));
  }
}

// -- writing

void StreamPump::write(const StreamOutput& output) {
  const ByteView frames(output.frames);
  std::size_t shown = 0;
  for (const StreamOutput::LentBatch& batch : output.lent) {
    pieces_.push_back({frames.subspan(shown, batch.at - shown)});
    pieces_.push_back({batch.bytes, batch.may_wait ? batch.owner : nullptr, batch.chunk, batch.bytes});
    shown = batch.at;
  }
  if (shown < frames.size()) pieces_.push_back({frames.subspan(shown)});
  const std::span<Piece> rest = is_writing_ ? std::span(pieces_) : write_now(pieces_);
  if (stream_.is_open())
    for (const Piece& piece : rest) add_to_backlog(piece);
  pieces_.clear();
  if (backlog_.empty() || std::exchange(is_writing_, true)) return;
  spawn(stream_.socket().get_executor(), write_backlog(shared_from_this()));
}

std::span<StreamPump::Piece> StreamPump::write_now(std::span<Piece> pieces) {
  while (!pieces.empty()) {
    const protocol::Result<std::size_t> written = write_once(pieces);
    if (written.has_error()) fail(written.error());
    if (written.has_error() || *written == 0) break;
    options_.flow->unsent_bytes.fetch_sub(*written);
    std::size_t left = *written;
    for (; !pieces.empty() && left >= pieces.front().bytes.size(); pieces = pieces.subspan(1))
      left -= pieces.front().bytes.size();
    if (left > 0) pieces.front().bytes = pieces.front().bytes.subspan(left);
  }
  return pieces;
}

protocol::Result<std::size_t> StreamPump::write_once(std::span<const Piece> pieces) {
  evicted_ = nullptr;
  if (!stream_.is_open()) return error_code(boost::asio::error::operation_aborted);
  std::array<ByteView, kMappedPiecesMax> window;
  std::size_t count = 0;
  const MappedChunk* chunk = nullptr;
  for (const Piece& piece : pieces.first(std::min(pieces.size(), window.size()))) {
    if (chunk != nullptr && piece.chunk != nullptr && piece.chunk != chunk) break;
    if (piece.chunk != nullptr) chunk = piece.chunk;
    window[count++] = piece.bytes;
  }
  const std::span<const ByteView> views = std::span(window).first(count);
  if (chunk == nullptr) return stream_.try_write(views);
  const Residency residency =
      std::exchange(has_reloaded_, false) ? Residency::kAssumed : residency_of(chunk->files, chunk->reads.now());
  TRY(const MappedWrite written,
      write_mapped(stream_.channel(), views, chunk->files, residency, chunk->reads.catch_up_bytes()));
  if (written.needs_reload) evicted_ = chunk;
  return written.bytes;
}

boost::asio::awaitable<void> StreamPump::write_from_files(std::shared_ptr<StreamPump> self, std::span<Piece> pieces) {
  Trigger::Duration patience = Trigger::Duration::max();
  if (self->options_.write_timeout != Stream::kNoTimeout) patience = self->options_.write_timeout;
  while (true) {
    pieces = self->write_now(pieces);
    if (pieces.empty() || !self->stream_.is_open()) co_return;
    self->start_waiting(pieces);
    const bool in_time = co_await self->may_write_.wait(patience);
    if (!in_time) self->fail(boost::asio::error::timed_out);
  }
}

void StreamPump::start_waiting(std::span<const Piece> pieces) {
  if (evicted_ == nullptr) {
    stream_.socket().async_wait(boost::asio::socket_base::wait_write,
                                [self = shared_from_this()](const error_code& /*error*/) { self->may_write_.fire(); });
    return;
  }
  std::vector<ByteView> batches;
  for (const Piece& piece : pieces)
    if (piece.chunk == evicted_) batches.push_back(piece.whole_batch);
  evicted_->reads.reload(evicted_->files, std::move(batches), loop_, [weak = weak_from_this()](bool is_intact) {
    const std::shared_ptr<StreamPump> self = weak.lock();
    if (self == nullptr) return;
    if (!is_intact) self->fail(make_error_code(boost::system::errc::io_error));  // the next read reports the batch
    self->has_reloaded_ = true;
    self->may_write_.fire();
  });
}

/// Copying releases the producers' requests, whose memory would otherwise let one slow peer stop all clients.
void StreamPump::add_to_backlog(const Piece& piece) {
  if (piece.owner != nullptr) return backlog_.push_back(piece);
  const std::size_t bytes = piece.bytes.size();
  if (backlog_memory_ == nullptr || backlog_memory_->size() + bytes > backlog_memory_->capacity()) {
    backlog_memory_ = std::make_shared<protocol::RecycledBytes>();
    backlog_memory_->reserve(std::max(bytes, kStreamSendBufferBytes));
  }
  backlog_memory_->resize(backlog_memory_->size() + bytes);
  const protocol::MutableBytes copy = protocol::MutableBytes(*backlog_memory_).last(bytes);
  std::memcpy(copy.data(), piece.bytes.data(), bytes);
  if (backlog_.empty() || backlog_.back().owner != backlog_memory_) return backlog_.push_back({copy, backlog_memory_});
  ByteView& last = backlog_.back().bytes;
  last = ByteView(last.data(), last.size() + bytes);
}

boost::asio::awaitable<void> StreamPump::write_backlog(std::shared_ptr<StreamPump> self) {
  while (!self->backlog_.empty()) {
    std::vector<Piece> writing;
    writing.swap(self->backlog_);
    if (std::ranges::any_of(writing, [](const Piece& piece) { return piece.chunk != nullptr; })) {
      const std::span<Piece> all = writing;
      co_await write_from_files(self, all);
      if (!self->stream_.is_open()) co_return;
      continue;
    }
    std::vector<ByteView> views(writing.size());
    std::ranges::transform(writing, views.begin(), &Piece::bytes);
    const std::span<const ByteView> pieces = views;
    const protocol::Result<void> written = co_await self->stream_.write_all(pieces, self->options_.write_timeout);
    if (written.has_error()) co_return self->fail(written.error());
    for (const ByteView piece : pieces) self->options_.flow->unsent_bytes.fetch_sub(piece.size());
  }
  self->backlog_memory_.reset();
  self->is_writing_ = false;
}

}  // namespace braid::broker
