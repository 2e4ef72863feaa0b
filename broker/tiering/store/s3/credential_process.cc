#include "broker/tiering/store/s3/credential_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "broker/runtime/system_clock.h"
#include "broker/tiering/store/s3/limits.h"
#include "broker/tiering/store/s3/responses.h"

namespace braid::broker {
namespace {

Outcome<std::vector<std::string>> split_credential_command(std::string_view command) {
  std::vector<std::string> words;
  bool is_in_word = false;
  char quote = 0;
  for (std::size_t at = 0; at < command.size(); ++at) {
    const char c = command[at];
    if (quote == 0 && (c == ' ' || c == '\t')) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) words.emplace_back();
    const char next = at + 1 < command.size() ? command[at + 1] : '\0';
    if (c == '\\' && next != 0 && (quote == 0 || (quote == '"' && (next == '"' || next == '\\')))) {
      words.back() += command[++at];
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    } else {
      words.back() += c;
    }
  }
  if (quote != 0 || words.empty()) return Failure{"the command is empty or has an unclosed quote"};
  return words;
}

/// A child in its own process group, which is killed if the child is still running when this object is destroyed.
class CredentialChild {
 public:
  CredentialChild() = default;
  CredentialChild(const CredentialChild&) = delete;
  CredentialChild& operator=(const CredentialChild&) = delete;
  ~CredentialChild() {
    if (id_ > 0 && ::kill(-id_, SIGKILL) == 0) ::waitpid(id_, nullptr, 0);
    for (const int descriptor : pipe_)
      if (descriptor >= 0) ::close(descriptor);
  }

  /// Returns an errno value. The child inherits neither the broker's sockets and file locks nor its signal settings.
  int start(std::vector<std::string> words) {
    if (::pipe2(pipe_.data(), O_CLOEXEC) != 0) return errno;
    std::vector<char*> arguments;
    arguments.reserve(words.size() + 1);
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    posix_spawn_file_actions_t actions{};
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, pipe_[1], STDOUT_FILENO);
    ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    ::posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    posix_spawnattr_t attributes{};
    ::posix_spawnattr_init(&attributes);
    sigset_t signals{};
    ::sigemptyset(&signals);
    ::posix_spawnattr_setsigmask(&attributes, &signals);
    ::sigfillset(&signals);
    ::posix_spawnattr_setsigdefault(&attributes, &signals);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    const int error = ::posix_spawnp(&id_, words.front().c_str(), &actions, &attributes, arguments.data(), environ);
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) id_ = 0;
    return error;
  }

  /// Waits briefly for more output. Returns false once the child has exited and its output has been read. The end of
  /// the pipe would not tell that, because the child may leave an agent behind that keeps it open.
  bool read_more(std::string& output) {
    if (id_ > 0 && ::waitpid(id_, &status_, WNOHANG) != 0) id_ = 0;
    pollfd readable{pipe_[0], POLLIN, 0};
    const int ready = ::poll(&readable, 1, id_ > 0 ? kAwsProcessPollMs : 0);
    if (ready <= 0) return id_ > 0 || ready < 0;
    std::array<char, 4096> buffer{};
    const ssize_t count = ::read(pipe_[0], buffer.data(), buffer.size());
    if (count > 0) output.append(buffer.data(), static_cast<std::size_t>(count));
    return true;
  }

  /// As a shell reports it.
  int exit_status() const { return WIFEXITED(status_) ? WEXITSTATUS(status_) : 128 + WTERMSIG(status_); }

 private:
  std::array<int, 2> pipe_{-1, -1};
  pid_t id_ = 0;
  int status_ = 0;
};

}  // namespace

Outcome<AwsCredentials> run_credential_process(std::string_view command, std::chrono::milliseconds timeout,
                                               const std::function<bool()>& is_cancelled) {
  TRY(const std::vector<std::string> words, split_credential_command(command));
  CredentialChild child;
  if (const int error = child.start(words); error != 0)
    return Failure{"cannot start it: " + std::generic_category().message(error)};
  const SystemClock clock;
  const protocol::Instant deadline = clock.now() + timeout;
  std::string output;
  while (child.read_more(output)) {
    if (output.size() > kS3ShortResponseBytesMax) return Failure{"its output is too long"};
    if (clock.now() >= deadline || is_cancelled())
      return Failure{"it did not finish within remote.storage.s3.timeout.ms", true};
  }
  if (child.exit_status() != 0) return Failure{fmt::format("it exited with status {}", child.exit_status())};
  return parse_process_credentials(output);
}

}  // namespace braid::broker
