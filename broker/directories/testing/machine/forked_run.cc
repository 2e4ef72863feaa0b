#include "broker/directories/testing/machine/forked_run.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <set>
#include <sstream>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/logging/log.h"
#include "protocol/base/check.h"
#include "storage/env/descriptor.h"

namespace braid::broker {
namespace {

SimulationOutcome outcome_of_run(std::string journal, int wait_status) {
  SimulationOutcome outcome{std::move(journal), {}, {}};
  std::set<std::string> invariants;
  std::string last_line;
  std::istringstream lines(outcome.journal);
  for (std::string line; std::getline(lines, line); last_line = line) {
    if (line.starts_with(kViolationPrefix)) {
      const std::string violation = line.substr(kViolationPrefix.size());
      if (invariants.insert(violation.substr(0, violation.find(':'))).second) outcome.violations.push_back(violation);
    } else if (line.starts_with(kCountedPrefix)) {
      const std::size_t name = line.find(' ', kCountedPrefix.size()) + 1;
      outcome.counts[line.substr(name, line.find(':', name) - name)] += std::stoull(line.substr(kCountedPrefix.size()));
    }
  }
  if (wait_status != 0)
    outcome.violations.push_back(fmt::format("the run ended with wait status {} after: {}", wait_status, last_line));
  return outcome;
}

}  // namespace

SimulationOutcome run_forked(std::uint64_t seed, std::chrono::seconds cpu_time_max, const std::function<void()>& run) {
  const storage::Descriptor journal(::memfd_create("journal", 0));
  static_cast<void>(std::fflush(nullptr));  // so that the child has nothing to write again
  const pid_t child = ::fork();
  if (child == 0) {
    const rlimit cpu{static_cast<rlim_t>(cpu_time_max.count()), static_cast<rlim_t>(cpu_time_max.count())};
    protocol::check(::dup2(journal.number(), STDERR_FILENO) >= 0 && ::setrlimit(RLIMIT_CPU, &cpu) == 0,
                    "a run is set up");
    start_deterministic_threads(seed);
    run();
    end_forked_run();
  }
  int status = 0;
  protocol::check(child > 0 && ::waitpid(child, &status, 0) == child, "a run has a process");
  return outcome_of_run(read_journal(journal.number()), status);
}

void end_forked_run() {
  flush_log();
  ::_exit(0);
}

}  // namespace braid::broker
