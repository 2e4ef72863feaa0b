#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace braid::broker {

struct SimulationOutcome {
  std::string journal;                          // the brokers' log, with the faults and violations between its lines
  std::vector<std::string> violations;          // the first of each invariant, and a crash
  std::map<std::string, std::uint64_t> counts;  // of faults and other events
};

/// Calls `run` on deterministic threads in a child process, and reads its journal. The caller must have one thread. The
/// limit on CPU time ends a run that spins; a limit on real time would depend on the machine's load.
SimulationOutcome run_forked(std::uint64_t seed, std::chrono::seconds cpu_time_max, const std::function<void()>& run);
/// Ends the child process without destroying anything, because the simulated threads are still running.
[[noreturn]] void end_forked_run();

}  // namespace braid::broker
