#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/testing/machines/memory_socket.h"
#include "broker/directories/testing/machine/deterministic_threads.h"

namespace braid::broker {

/// Threads and sockets on one host. Destroying it is SIGKILL: the threads stop wherever they are, and the sockets
/// close. Only a thread of another process may do that.
class SimulatedProcess : public ThreadGroup {
 public:
  /// The network must outlive this object.
  SimulatedProcess(std::string name, MemoryNetwork& network, HostId host)
      : name_(std::move(name)), network_(network), host_(host) {}
  ~SimulatedProcess();
  SimulatedProcess(const SimulatedProcess&) = delete;
  SimulatedProcess& operator=(const SimulatedProcess&) = delete;

  /// The process of the calling thread, or null.
  static SimulatedProcess* own() { return static_cast<SimulatedProcess*>(own_thread_group()); }

  const std::string& name() const { return name_; }
  void start_thread(std::function<void()> function) { start_thread_in(*this, std::move(function)); }
  std::shared_ptr<MemorySocket> open_socket();
  /// Null if no connection is waiting.
  std::shared_ptr<MemorySocket> accept(MemorySocket& listener);

 private:
  std::shared_ptr<MemorySocket> adopt(std::shared_ptr<MemorySocket> socket);

  const std::string name_;
  MemoryNetwork& network_;
  const HostId host_;
  std::vector<std::weak_ptr<MemorySocket>> sockets_;
};

}  // namespace braid::broker
