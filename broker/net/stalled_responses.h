#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/system/error_code.hpp>
#include <memory>
#include <optional>

#include "broker/net/connection_context.h"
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
  /// Returns the memory. True if that has to wait for the spill file: StalledResponses::spilled() then follows.
  virtual bool release_memory() = 0;

  protocol::Instant stalled_at;
};

/// Takes fetch memory back from the connections of one loop whose clients read slowly, so that such clients never hold
/// more than half of it for long. The connection that has been stalled longest goes first. Only one at a time waits
/// for the spill file, so a disk that hangs pins little memory. Used on the loop.
class StalledResponses {
 public:
  /// The references must outlive this object.
  StalledResponses(boost::asio::io_context& loop, const protocol::Clock& clock, const ByteBudget& fetch_bytes,
                   std::shared_ptr<SpillThread> spill);

  /// Does nothing if the output is listed already. It unlinks itself when it is no longer stalled.
  void add(StalledOutput& output);
  /// Ends the wait that release_memory() has announced.
  void spilled(const Peer& peer, const boost::system::error_code& error);
  /// Must be called about once a second, because nothing announces that other connections have taken memory.
  void sweep(protocol::Instant now);

  /// Whether more than half of the fetch memory is in use.
  bool is_memory_scarce() const { return fetch_bytes_.used_bytes() > fetch_bytes_.limit_bytes() / 2; }
  /// Whether fetches have been waiting for kFetchMemoryExhaustedAfter, so that releasing memory has not helped.
  bool is_memory_exhausted(protocol::Instant now) const;
  SpillThread& spill() const { return *spill_; }

 private:
  void release_next();
  void pause(Timer::Duration duration);
  /// Whether the log line that was last written at `logged_at` may be repeated now.
  bool may_log(std::optional<protocol::Instant>& logged_at) const;

  const protocol::Clock& clock_;
  const ByteBudget& fetch_bytes_;
  const std::shared_ptr<SpillThread> spill_;
  boost::intrusive::list<StalledOutput, boost::intrusive::constant_time_size<false>> stalled_;  // by stalled_at
  Timer timer_;
  bool is_waiting_ = false;  // for the timer or for spilled()
  std::optional<protocol::Instant> short_since_;
  std::optional<protocol::Instant> spill_logged_at_;
  std::optional<protocol::Instant> failure_logged_at_;
  std::optional<protocol::Instant> shortage_logged_at_;
};

}  // namespace braid::broker
