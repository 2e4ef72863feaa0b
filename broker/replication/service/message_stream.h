#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <deque>
#include <memory>

#include "broker/replication/protocol/stream_message.h"
#include "broker/replication/service/stream_pump.h"
#include "broker/runtime/trigger.h"
#include "broker/transport/stream.h"

namespace braid::broker {

/// Replication messages on a connection to another broker. Used on the lane, which only encodes and handles them: a
/// StreamPump on another loop moves the bytes.
class MessageStream {
 public:
  struct Loops {
    boost::asio::io_context& lane;
    boost::asio::io_context& socket;  // may be the same
  };

  /// Moves the connection to its loop and starts to read. It stays open until close(), or until a write fails or takes
  /// longer than `write_timeout`.
  static protocol::Result<std::shared_ptr<MessageStream>> start(Stream stream, Loops loops,
                                                                Stream::Timeout write_timeout);
  explicit MessageStream(Loops loops) : socket_loop_(loops.socket), arrived_(loops.lane) {}

  /// Copies the message, except for a batch with a loan. Messages wait for flush() or a full buffer, so that many share
  /// one system call. A batch that lies in the files of `chunk` is sent from there.
  void send(const StreamMessage& message, const std::shared_ptr<const MappedChunk>& chunk = nullptr);
  void flush();
  std::size_t unsent_bytes() const { return flow_->unsent_bytes.load(); }

  /// The next message of the last read(), or null. It is valid until the next read().
  const StreamMessage* next();
  /// Waits for more bytes, which may not complete a message. Fails as Stream does, with the error of a write, or with
  /// malformed or too_large.
  boost::asio::awaitable<protocol::Result<void>> read(Stream::Timeout timeout);

  void close();
  /// Makes close() notify the peer at once instead of after the unsent bytes.
  void reset_on_close() { resets_ = true; }

 private:
  template <class Action>
  void on_pump(Action action);
  void release_input();

  boost::asio::io_context& socket_loop_;
  std::weak_ptr<StreamPump> pump_;  // locked on its own loop only
  const std::shared_ptr<StreamFlow> flow_ = std::make_shared<StreamFlow>();
  bool is_open_ = true;
  bool resets_ = false;

  StreamOutput output_;
  std::size_t last_frames_bytes_ = 0;

  Trigger arrived_;
  std::deque<std::unique_ptr<StreamInput>> inbox_;  // bounded by kStreamReadAheadBytes
  std::unique_ptr<StreamInput> input_;
  std::size_t next_message_ = 0;
};

}  // namespace braid::broker
