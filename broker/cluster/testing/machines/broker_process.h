#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "broker/cluster/testing/machines/simulated_process.h"
#include "broker/directories/disks/volumes.h"

namespace braid::broker {

using BrokerProperties = std::map<std::string, std::string>;

/// What `braid serve` runs, as a simulated process. Three things that a real process has once differ between brokers:
/// the file system, the stop signal and the log. The linker redirects their functions to this class (--wrap).
class BrokerProcess : public SimulatedProcess {
 public:
  /// Starts the broker, and calls `exited` on its main thread if it ends by itself. The references must outlive this
  /// object.
  BrokerProcess(MemoryNetwork& network, HostId id, Volumes& volumes, BrokerProperties properties,
                std::function<void()> exited);

  /// Call it once, before the first broker starts.
  static void prepare_program(std::int64_t cpu_count);

  /// SIGTERM. Returns false if the broker has no handler for it, so that it must be killed.
  bool request_stop();

  // For the redirected functions.
  Volumes& volumes() const { return volumes_; }
  void handle_stop_with(std::function<void()> handler) { stop_handler_ = std::move(handler); }

 private:
  void serve(const BrokerProperties& properties, const std::function<void()>& exited);

  Volumes& volumes_;
  std::function<void()> stop_handler_;
};

}  // namespace braid::broker
