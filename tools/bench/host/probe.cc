#include "tools/bench/host/probe.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <functional>

#include "tools/bench/host/socket.h"

namespace braid::bench {
namespace {

constexpr std::size_t kProbeBufferBytes = 128 * kKiB;

/// `step` moves `bytes`, and sets errno if it fails. The median ignores the first, cold step and a few interruptions.
Outcome<double> median_mib_per_second(const char* what, std::size_t bytes, const std::function<bool()>& step) {
  std::array<double, 9> seconds{};
  for (double& each : seconds) {
    const double begin = seconds_now();
    if (!step()) return system_failure(std::string("cannot probe the ") + what);
    each = seconds_now() - begin;
  }
  std::ranges::sort(seconds);
  return to_mib(bytes) / seconds[seconds.size() / 2];
}

Outcome<double> probe_disk(const std::string& directory, const std::string& buffer) {
  std::string path = directory + "/probe-XXXXXX";
  const Descriptor file(::mkostemp(path.data(), O_CLOEXEC));
  if (file.number() < 0 || ::unlink(path.c_str()) != 0) return system_failure("cannot probe the disk");
  return median_mib_per_second("disk", buffer.size(), [&] {
    return ::pwrite(file.number(), buffer.data(), buffer.size(), 0) >= 0 && ::fdatasync(file.number()) == 0;
  });
}

Outcome<double> probe_memory() {
  constexpr std::size_t kBytes = 4 * kMiB;
  return median_mib_per_second("memory", kBytes, [] {
    void* const pages =
        ::mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    return pages != MAP_FAILED && ::munmap(pages, kBytes) == 0;
  });
}

Outcome<double> probe_loopback(std::string& buffer) {
  constexpr std::size_t kBytes = 4 * kMiB;
  TRY(const SocketPair pair, connect_over_loopback());
  return median_mib_per_second("loopback interface", kBytes, [&] {
    for (std::size_t received = 0; received < kBytes;) {
      if (::send(pair.client.number(), buffer.data(), buffer.size(), MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
          errno != EAGAIN)
        return false;
      const ssize_t count = ::recv(pair.server.number(), buffer.data(), buffer.size(), 0);
      if (count <= 0) return false;
      received += static_cast<std::size_t>(count);
    }
    return true;
  });
}

}  // namespace

Outcome<Probe> probe_machine(const std::string& directory) {
  std::string buffer(kProbeBufferBytes, 'x');
  Probe probe;
  TRY(probe.disk, probe_disk(directory, buffer));
  TRY(probe.memory, probe_memory());
  TRY(probe.loopback, probe_loopback(buffer));
  return probe;
}

}  // namespace braid::bench
