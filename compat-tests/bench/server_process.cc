#include "compat-tests/bench/server_process.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "compat-tests/bench/checked.h"
#include "protocol/base/check.h"

namespace braid::bench {

using protocol::check;

ServerProcess::ServerProcess(std::vector<std::string> command) {
  std::array<int, 2> pipe{};
  check(::pipe2(pipe.data(), O_CLOEXEC) == 0, "there are descriptors for a pipe");
  must(process_.start(std::move(command), ".", pipe[1]));
  ::close(pipe[1]);
  output_ = pipe[0];
  port_ = read_port();
}

ServerProcess::~ServerProcess() {
  kill();
  ::close(output_);
}

std::uint16_t ServerProcess::read_port() const {
  constexpr std::string_view kWords = "clients connect to ";
  std::string text;
  while (true) {
    std::array<char, 4096> some;
    const ssize_t got = ::read(output_, some.data(), some.size());
    if (got <= 0) {
      std::fprintf(stderr, "the server did not start:\n%s\n", text.c_str());
      std::exit(1);
    }
    text.append(some.data(), static_cast<std::size_t>(got));
    const std::size_t at = text.find(kWords);
    const std::size_t colon = text.find(':', at == std::string::npos ? at : at + kWords.size());
    if (at == std::string::npos || text.find('\n', at) == std::string::npos || colon == std::string::npos) continue;
    std::uint16_t port = 0;
    std::from_chars(text.data() + colon + 1, text.data() + text.size(), port);
    check(port != 0, "the server says its port");
    return port;
  }
}

void ServerProcess::stop() { must(process_.stop(patience())); }
void ServerProcess::kill() { process_.kill(); }

}  // namespace braid::bench
