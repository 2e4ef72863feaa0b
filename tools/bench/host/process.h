#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tools/bench/host/client_names.h"

namespace braid::bench {

/// The kernel's accounting for a process and all its threads, since it started.
struct ProcessStatistics {
  double cpu_seconds = 0;
  std::uint64_t switches = 0;    // context switches
  std::uint64_t read_bytes = 0;  // from the disk, not from the page cache
  std::uint64_t written_bytes = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t resident_bytes_max = 0;
  std::uint64_t anonymous_bytes = 0;  // resident, without the pages of mapped files
  std::uint64_t descriptors = 0;
};

/// A child process. It is killed when this object is destroyed, and when this process dies for any reason.
class Process {
 public:
  Process() = default;
  ~Process() { kill(); }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  /// Runs a program, given by its path, in `directory` with standard output and error on the descriptor `output`.
  /// Environment variables that configure a broker are not passed on.
  Outcome<> start(std::vector<std::string> command, const std::string& directory, int output);
  bool running();
  /// Once it has ended: its exit code, or 128 plus the signal that ended it.
  int exit_code() const;
  /// Waits for the process to exit, and returns exit_code().
  Outcome<int> wait(const Deadline& deadline);
  /// Sends SIGTERM and waits.
  Outcome<int> stop(const Deadline& deadline);
  /// Sends SIGKILL and waits.
  void kill();

  pid_t id() const { return id_; }
  double cpu_seconds() const;
  ProcessStatistics statistics() const;

 private:
  pid_t id_ = -1;
  int status_ = 0;
};

/// The exit code with which shells report that a signal ended a process.
constexpr int exit_code_of_signal(int number) { return 128 + number; }

}  // namespace braid::bench
