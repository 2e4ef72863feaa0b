#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/net/connection_context.h"
#include "broker/net/reply_queue.h"
#include "broker/transport/stream.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Writes the responses of one connection to its socket, from memory or from mapped files. It never blocks the loop:
/// while another thread reads the disk for it, it writes nothing. Used on the connection's loop.
class ResponseWriter {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The wait for the disk is over, so write() should be called again.
    virtual void resume_writing() = 0;
  };

  /// The arguments must outlive each call.
  ResponseWriter(Stream& stream, const ReplyQueue& replies, const ConnectionContext& context)
      : stream_(stream), replies_(replies), context_(context) {}
  /// Before the first write. The owner must own this object.
  void set_owner(std::weak_ptr<Owner> owner) { owner_ = std::move(owner); }

  /// Writes some of the output, of which there must be some. The caller reports the bytes to the queue before the next
  /// call. Returns 0 if the socket is full, or if awaits_disk().
  protocol::Result<std::size_t> write();
  bool awaits_disk() const { return disk_ == Disk::kAwaited; }
  /// After an error: why records could not be read from their file. Empty if the socket failed.
  const std::string& read_failure() const { return read_failure_; }

 private:
  enum class Disk : std::uint8_t {
    kUnused,
    kAwaited,
    kReloaded,  // the next write proceeds unchecked, so that it makes progress however short memory is
  };

  protocol::Result<std::size_t> write_from_memory();
  protocol::Result<std::size_t> write_from_files();
  void reload();

  Stream& stream_;
  const ReplyQueue& replies_;
  const ConnectionContext& context_;
  std::weak_ptr<Owner> owner_;
  Disk disk_ = Disk::kUnused;
  std::string read_failure_;
};

}  // namespace braid::broker
