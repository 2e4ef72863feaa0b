#include "tools/bench/host/process.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <ctime>
#include <string_view>

#include "protocol/base/check.h"
#include "tools/bench/host/files.h"
#include "tools/bench/host/units.h"

namespace braid::bench {
namespace {

std::vector<char*> child_environment() {
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    if (!text.starts_with("KAFKA_") && !text.starts_with("BRAID_") && !text.starts_with("CLUSTER_ID="))
      variables.push_back(*variable);
  }
  variables.push_back(nullptr);
  return variables;
}

}  // namespace

Outcome<> Process::start(std::vector<std::string> command, const std::string& directory, int output) {
  protocol::check(id_ < 0, "the previous process has ended");
  const char* const program = command.front().c_str();
  if (::access(program, X_OK) != 0) return system_failure("cannot run " + command.front());
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& argument : command) arguments.push_back(argument.data());
  arguments.push_back(nullptr);
  const std::vector<char*> environment = child_environment();
  const pid_t parent = ::getpid();
  id_ = ::fork();
  if (id_ < 0) return system_failure("cannot start " + command.front());
  if (id_ > 0) return {};

  constexpr int kExitCannotRun = 127;
  ::setpgid(0, 0);  // Ctrl-C reaches only the parent, which decides the order of the cleanup
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  if (::getppid() == parent && ::chdir(directory.c_str()) == 0) ::execve(program, arguments.data(), environment.data());
  ::_exit(kExitCannotRun);
}

bool Process::running() {
  if (id_ > 0 && ::waitpid(id_, &status_, WNOHANG) != 0) id_ = -1;
  return id_ > 0;
}

int Process::exit_code() const {
  return WIFEXITED(status_) ? WEXITSTATUS(status_) : exit_code_of_signal(WTERMSIG(status_));
}

Outcome<int> Process::wait(const Deadline& deadline) {
  TRY_DO(deadline.poll("the process to exit", [this] { return !running(); }));
  return exit_code();
}

Outcome<int> Process::stop(const Deadline& deadline) {
  if (running()) ::kill(id_, SIGTERM);
  return wait(deadline);
}

void Process::kill() {
  if (!running()) return;
  ::kill(id_, SIGKILL);
  while (::waitpid(id_, &status_, 0) < 0 && errno == EINTR) {
  }
  id_ = -1;
}

double Process::cpu_seconds() const {
  clockid_t clock = 0;
  timespec used{};
  if (id_ < 0 || ::clock_getcpuclockid(id_, &clock) != 0 || ::clock_gettime(clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

ProcessStatistics Process::statistics() const {
  const std::string directory = "/proc/" + std::to_string(id_);
  const std::string status = read_text(directory + "/status");
  const std::string io = read_text(directory + "/io");
  ProcessStatistics result{.cpu_seconds = cpu_seconds(),
                           .read_bytes = number_of(io, "\nread_bytes"),
                           .written_bytes = number_of(io, "\nwrite_bytes"),
                           .resident_bytes = number_of(status, "VmRSS") * kKiB,
                           .resident_bytes_max = number_of(status, "VmHWM") * kKiB,
                           .anonymous_bytes = number_of(status, "RssAnon") * kKiB,
                           .descriptors = list_names(directory + "/fd").size()};
  const std::string threads = directory + "/task/";
  for (const std::string& thread : list_names(threads)) {
    const std::string text = read_text((threads + thread).append("/status"));
    result.switches += number_of(text, "\nvoluntary_ctxt_switches") + number_of(text, "nonvoluntary_ctxt_switches");
  }
  return result;
}

}  // namespace braid::bench
