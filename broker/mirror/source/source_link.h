#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <optional>

#include "broker/client/cluster.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/source/mirror_settings.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

/// A thread for blocking requests to the source, with connections of its own. A coroutine of the lane hands it one job
/// at a time and waits, so the two never touch anything at the same time.
class SourceLink {
 public:
  /// All arguments must outlive this object.
  SourceLink(boost::asio::io_context& lane, const Config& config, const MirrorSettings& settings)
      : lane_(lane), config_(config), settings_(settings) {}

  template <class Job>
  boost::asio::awaitable<void> run(Job& job) {
    return thread_.finish(lane_, job);
  }
  /// Interrupts the job and ends the thread. For shutdown, when the lane no longer runs.
  void cancel() { cancelled_ = true; }
  void join() { thread_.stop(); }

  // -- for jobs

  client::Deadline deadline(double seconds = kMirrorStepSeconds) const {
    return limit_ ? limit_->within(seconds) : client::Deadline(seconds, &cancelled_);
  }
  /// No later deadline ends after this time from now, until the next call.
  void limit(double seconds) { limit_.emplace(seconds, &cancelled_); }
  /// Connects through mirror.bootstrap.servers unless that has been done.
  Outcome<client::Cluster*> cluster();
  Outcome<client::Connection*> connection_to(client::Address address);
  /// The next request starts over, with key stores and credentials read again.
  void disconnect();

 private:
  Outcome<> prepare();

  boost::asio::io_context& lane_;
  const Config& config_;
  const MirrorSettings& settings_;
  std::atomic<bool> cancelled_ = false;
  std::optional<client::Deadline> limit_;
  ClientSecurity security_;
  std::optional<client::Cluster> cluster_;
  bool bootstrapped_ = false;
  Workers thread_{1};
};

}  // namespace braid::broker
