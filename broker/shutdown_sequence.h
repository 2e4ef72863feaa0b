#pragma once

#include <chrono>

#include "broker/runtime/event_loops.h"
#include "broker/runtime/stop_signals.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

class ClusterMember;
class Network;
struct NodeParts;

/// Stops a broker, and decides its exit code. After a signal it hands over the partitions, drains the connections,
/// leaves the cluster and stops the loops. Used on the first loop's thread.
class ShutdownSequence {
 public:
  /// Catches the signals from now on. The references must outlive this object.
  ShutdownSequence(EventLoops& loops, Network& network, std::chrono::milliseconds drain_max);

  /// These come to exist during startup, before the first loop runs. They must outlive this object.
  void add(NodeParts& parts) { parts_ = &parts; }
  void add(ClusterMember& cluster) { cluster_ = &cluster; }

  /// From now on, the end of standard input asks for a stop, like a first signal.
  void watch_standard_input();

  /// Whether a stop was asked for.
  bool is_stopping() const { return stopping_; }
  /// Logs the reason and stops the loops at once.
  void force(const char* reason);
  /// The metadata store has failed. The loops stop shortly, so that the error responses can still be sent.
  void storage_failed();
  /// After the loops have stopped: ends the other threads and closes the stores. Returns the exit code.
  int close_storage();

 private:
  void signalled(int times);
  void begin();
  void drain();
  void leave();
  void stop_loops();

  EventLoops& loops_;
  Network& network_;
  const std::chrono::milliseconds drain_max_;
  NodeParts* parts_ = nullptr;
  ClusterMember* cluster_ = nullptr;  // null on a single broker
  bool stopping_ = false;
  int exit_code_ = 0;
  Timer drain_timer_;
  Timer input_timer_;
  StopSignals signals_;
};

}  // namespace braid::broker
