#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "broker/net/connection_context.h"
#include "broker/net/request_pipeline.h"
#include "broker/net/stalled_responses.h"
#include "broker/transport/stream.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Writes the responses of one connection to its socket, from memory, from mapped files or from the spill file. Used
/// on the connection's loop.
///
/// - It never blocks the loop. While another thread uses the disk for it, it writes nothing, so the responses that this
///   thread reads stay in place.
/// - The spilled bytes are the beginning of the output: what is left of the replies that the queue has released.
class ResponseWriter final : private StalledOutput {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The wait for the disk is over, so write() should be called again, but not before this returns.
    virtual void resume_writing() = 0;
    /// Closes the socket at once.
    virtual void disconnect(const char* reason) = 0;
    virtual const Peer& peer() const = 0;
  };

  /// The arguments must outlive each call.
  ResponseWriter(Stream& stream, RequestPipeline& pipeline, const ConnectionContext& context);
  ~ResponseWriter() override;
  /// Before the first write. The owner must own this object.
  void set_owner(std::weak_ptr<Owner> owner);

  /// Writes some of the output, of which there must be some. The caller reports the bytes to the pipeline before the
  /// next call. Returns 0 if the socket is full, or if awaits_disk().
  protocol::Result<std::size_t> write();
  bool awaits_disk() const { return disk_ == Disk::kLoading || disk_ == Disk::kSpilling; }
  /// After an error: why records could not be read from their file. Empty if the socket failed.
  const std::string& read_failure() const { return read_failure_; }
  /// Frees the unsent responses, and its part of the spill file. No write follows. Further calls do nothing.
  void close();

 private:
  enum class Disk : std::uint8_t {
    kUnused,
    kLoading,
    kSpilling,
    kReloaded,  // the next write proceeds unchecked, so that it makes progress however short memory is
    kClosed,
  };
  struct Spilled;

  protocol::Result<std::size_t> write_from_memory();
  protocol::Result<std::size_t> write_from_files();
  protocol::Result<std::size_t> write_spilled();
  /// The pieces begin with the next byte to send. They belong to the first reply if that has files.
  protocol::Result<std::size_t> write_pieces(std::span<protocol::ByteView> pieces);
  void await_disk(Disk work);
  /// Returns false if the writer was closed while it waited.
  bool resume(Owner& owner, Disk next);
  void reload();
  void load_spilled();
  bool trim() override;
  void spill() override;
  void disconnect(const char* reason) override;
  std::size_t unsent_bytes() const override { return pipeline_.replies().first_unsent_bytes(); }

  Stream& stream_;
  RequestPipeline& pipeline_;
  const ConnectionContext& context_;
  std::weak_ptr<Owner> owner_;
  std::unique_ptr<Spilled> spilled_;  // null unless there are spilled bytes to send
  Disk disk_ = Disk::kUnused;
  std::string read_failure_;
};

}  // namespace braid::broker
