#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "broker/net/connection_context.h"
#include "broker/net/spill_space_watch.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/timer.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class SpillThread;

/// A connection whose socket is full while its responses hold fetch memory.
class StalledOutput
    : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  virtual ~StalledOutput() = default;
  /// Returns the memory that it can spare without the disk. True if it still holds too much.
  virtual bool trim() = 0;
  /// Starts to move the responses to the spill file. StalledResponses::spilled() follows, but not before this returns.
  virtual void spill() = 0;
  /// Closes the connection, and returns its memory before this returns.
  virtual void disconnect(const char* reason) = 0;
  /// What is left of the response that is being sent.
  virtual std::size_t unsent_bytes() const = 0;

  protocol::Instant stalled_at;
  std::size_t sent_since_stall_bytes = 0;
};

/// Takes fetch memory back from the connections of one loop whose clients read slowly, so that such clients never hold
/// more than half of it for long. The connection that has been stalled longest goes first. Each is trimmed, whatever
/// the disk does, and is then spilled if it must be. Only one at a time waits for the spill file, so a disk that hangs
/// pins little memory. If the file is unavailable while fetches wait, the slowest readers are disconnected. Used on the
/// loop.
class StalledResponses {
 public:
  /// The references must outlive this object.
  StalledResponses(boost::asio::io_context& loop, const protocol::Clock& clock, const ByteBudget& fetch_bytes,
                   std::shared_ptr<SpillThread> spill);

  /// Does nothing if the output is listed already. It unlinks itself when it is no longer stalled.
  void add(StalledOutput& output);
  /// A response has been sent, and has returned this much fetch memory.
  void note_returned(std::size_t bytes);
  /// Ends StalledOutput::spill().
  void spilled(const Peer& peer, const boost::system::error_code& error);
  /// A client is disconnected because the spill file has no space for its responses.
  void note_disconnected(const Peer& peer);
  /// Must be called about once a second, because nothing announces that other connections have taken memory.
  void sweep(protocol::Instant now);

  /// Whether more than half of the fetch memory is in use.
  bool is_memory_scarce() const { return fetch_bytes_.used_bytes() > fetch_bytes_.limit_bytes() / 2; }
  SpillThread& spill() const { return *spill_; }
  SpillSpaceWatch& space_watch() { return space_watch_; }
  std::uint64_t disconnected_count() const { return disconnected_count_; }

 private:
  using Outputs = boost::intrusive::list<StalledOutput, boost::intrusive::constant_time_size<false>>;  // by stalled_at

  void release_memory();
  /// Removes the first output if it must give its memory back now. Null otherwise.
  StalledOutput* take_due(Outputs& outputs, protocol::Instant now);
  /// Whether fetches wait, and fast clients do not return enough memory for them.
  bool is_urgent(protocol::Instant now) const { return fetch_bytes_.is_short() && now >= fetches_advance_until_; }
  /// The trimmed output that would take longest to send, if that is longer than kSlowReaderTimeLeftMax.
  StalledOutput* find_slowest(protocol::Instant now);
  void check_soon();
  bool is_memory_exhausted(protocol::Instant now) const;
  /// Whether the log line that was last written at `logged_at` may be repeated now.
  bool may_log(std::optional<protocol::Instant>& logged_at) const;

  const protocol::Clock& clock_;
  const ByteBudget& fetch_bytes_;
  const std::shared_ptr<SpillThread> spill_;
  SpillSpaceWatch space_watch_;
  Outputs stalled_;
  Outputs trimmed_;
  Timer timer_;
  bool checks_soon_ = false;
  std::uint64_t disconnected_count_ = 0;
  protocol::Instant fetches_advance_until_;  // on the memory that fast clients return
  std::optional<protocol::Instant> spilling_since_;
  std::optional<protocol::Instant> failed_at_;  // if the last spill has failed
  std::optional<protocol::Instant> short_since_;
  std::optional<protocol::Instant> spill_logged_at_;
  std::optional<protocol::Instant> failure_logged_at_;
  std::optional<protocol::Instant> shortage_logged_at_;
  std::optional<protocol::Instant> disconnection_logged_at_;
};

}  // namespace braid::broker
