#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/replication/protocol/stream_message.h"
#include "broker/transport/stream.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// Frames replication messages on a connection to another broker. Owned through shared_ptr, on the lane.
class MessageStream : public std::enable_shared_from_this<MessageStream> {
 public:
  /// A write that takes longer than `write_timeout` closes the stream, as does any write error.
  MessageStream(Stream stream, Stream::Timeout write_timeout)
      : stream_(std::move(stream)), write_timeout_(write_timeout) {}

  /// Copies the message. Nothing is written before flush(), so that many messages share one system call.
  void send(const StreamMessage& message);
  void flush();
  std::size_t unsent_bytes() const { return unsent_bytes_; }

  /// The next message that has arrived whole, valid until read(). Fails with malformed or too_large.
  protocol::Result<std::optional<StreamMessage>> next(std::int32_t frame_bytes_max);
  /// Waits for more bytes. Fails as Stream does, also with the error of a write.
  boost::asio::awaitable<protocol::Result<void>> read(Stream::Timeout timeout);

  void close() { stream_.close(); }
  /// Makes close() notify the peer at once instead of after the unsent bytes.
  void reset_on_close();
  bool is_open() const { return stream_.is_open(); }

 private:
  static boost::asio::awaitable<void> finish_write(std::shared_ptr<MessageStream> self);
  void fail(const boost::system::error_code& error);
  void make_space();

  Stream stream_;
  const Stream::Timeout write_timeout_;
  boost::system::error_code write_error_;

  std::vector<protocol::RecycledBytes> queued_;
  std::vector<protocol::RecycledBytes> writing_;
  std::vector<protocol::ByteView> unwritten_;  // of writing_
  std::size_t unsent_bytes_ = 0;

  protocol::RecycledBytes received_;
  std::size_t parsed_end_ = 0;
  std::size_t received_end_ = 0;
};

}  // namespace braid::broker
