#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/bench/host/process.h"

namespace braid::bench {

/// A server that was started here: it says "clients connect to HOST:PORT" on standard error. Killed in the end if it
/// was not stopped, and when this process ends.
class ServerProcess {
 public:
  /// Returns when it takes connections.
  explicit ServerProcess(std::vector<std::string> command);
  ~ServerProcess();
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  std::uint16_t port() const { return port_; }
  ProcessStatistics figures() const { return process_.statistics(); }
  /// Asks it to end, and waits.
  void stop();
  void kill();

 private:
  std::uint16_t read_port() const;

  Process process_;
  int output_ = -1;  // its standard error, read up to the port
  std::uint16_t port_ = 0;
};

}  // namespace braid::bench
