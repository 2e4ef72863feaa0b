#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "broker/replication/protocol/stream_message.h"
#include "broker/replication/service/mapped_chunk.h"
#include "broker/runtime/trigger.h"
#include "broker/transport/stream.h"
#include "protocol/base/recycled_memory.h"
#include "storage/batches/batch_loan.h"

namespace braid::broker {

/// The frames of one flush. Lent batches are not copied into `frames`.
struct StreamOutput {
  struct LentBatch {
    std::size_t at = 0;  // it follows this many bytes of `frames`
    protocol::ByteView bytes;
    std::shared_ptr<const void> owner;
    bool may_wait = false;               // the owner may be held while the socket is full
    const MappedChunk* chunk = nullptr;  // set if the batch is in a file; it is then the owner
  };

  protocol::RecycledBytes frames;
  std::vector<LentBatch> lent;
};

/// What one read yielded: the messages that it completed, possibly none, or the error that ended the stream.
struct StreamInput {
  storage::BatchLoan loan;  // of the memory that the messages point into
  std::vector<StreamMessage> messages;
  std::size_t cost_bytes = 0;  // counts against the read-ahead limit
  boost::system::error_code error;
};

/// What both ends of a pump count. Any thread.
struct StreamFlow {
  std::atomic<std::size_t> unsent_bytes{0};
  std::atomic<std::size_t> unprocessed_bytes{0};
};

/// The half of a MessageStream that moves bytes: the socket, TLS, framing and batch checksums. It is used on the loop
/// of its stream only, and lives until close() or a failed write.
class StreamPump : public std::enable_shared_from_this<StreamPump> {
 public:
  struct Options {
    Stream::Timeout write_timeout = {};
    std::shared_ptr<StreamFlow> flow = {};
    bool defers_copies = false;  // received batches are copied into the log by this loop or the writer
    /// The last call has an error.
    std::function<void(std::unique_ptr<StreamInput>)> deliver = {};
  };

  /// `stream` must belong to `loop`.
  StreamPump(Stream stream, boost::asio::io_context& loop, Options options);

  /// Reads until the stream ends. The first frame may only be as large as a hello.
  static boost::asio::awaitable<void> run(std::shared_ptr<StreamPump> self);
  void write(const StreamOutput& output);
  /// Call it when unprocessed_bytes has fallen below kStreamReadAheadBytes.
  void resume() { resumed_.fire(); }
  /// With `reset`, the peer is notified at once instead of after the unsent bytes.
  void close(bool reset);

 private:
  struct Piece {
    protocol::ByteView bytes;
    std::shared_ptr<const void> owner = {};  // null: the bytes must be copied before write() returns
    const MappedChunk* chunk = nullptr;
    protocol::ByteView whole_batch = {};  // with a chunk
  };

  boost::asio::awaitable<boost::system::error_code> read_all();
  void make_space();
  boost::system::error_code parse(StreamInput& input);

  /// Writes what the socket takes without waiting, and returns the rest.
  std::span<Piece> write_now(std::span<Piece> pieces);
  /// One system call. Also returns 0 if it sets evicted_.
  protocol::Result<std::size_t> write_once(std::span<const Piece> pieces);
  /// Writes all of the pieces, of which some are in files. Fails the stream if it cannot.
  static boost::asio::awaitable<void> write_from_files(std::shared_ptr<StreamPump> self, std::span<Piece> pieces);
  /// Fires may_write_ when the socket has space, or when a worker has reloaded the evicted batches.
  void start_waiting(std::span<const Piece> pieces);
  void add_to_backlog(const Piece& piece);
  static boost::asio::awaitable<void> write_backlog(std::shared_ptr<StreamPump> self);
  void fail(const boost::system::error_code& error);

  Stream stream_;
  const Options options_;
  const std::shared_ptr<storage::CopyQueue> copies_;
  boost::asio::io_context& loop_;
  Trigger resumed_;
  Trigger may_write_;

  std::shared_ptr<protocol::RecycledBytes> received_;  // shared with the messages below parsed_end_
  std::size_t parsed_end_ = 0;
  std::size_t received_end_ = 0;
  std::size_t missing_bytes_ = 0;  // of the frame at parsed_end_
  bool has_hello_ = false;

  std::vector<Piece> pieces_;  // of the current write()
  std::vector<Piece> backlog_;
  std::shared_ptr<protocol::RecycledBytes> backlog_memory_;  // the last buffer of copies, which never reallocates
  bool is_writing_ = false;
  const MappedChunk* evicted_ = nullptr;  // the last write would have waited for the disk
  bool has_reloaded_ = false;             // the next write proceeds unchecked
  boost::system::error_code write_error_;
};

}  // namespace braid::broker
