#include "tools/bench/host/machine.h"

#include <fmt/core.h>
#include <malloc.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>

#include <algorithm>

#include "tools/bench/host/files.h"
#include "tools/bench/host/units.h"

namespace braid::bench {
namespace {

std::string file_system_type(const std::string& directory) {
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0) return "unknown";
  // A line reads "36 35 98:0 / /mnt rw - ext4 /dev/sda rw".
  const std::string mounts = read_text("/proc/self/mountinfo");
  const std::string device = fmt::format(" {}:{} ", major(status.st_dev), minor(status.st_dev));
  const std::string_view type = field_of(field_of(mounts, device), " - ");
  return type.empty() ? "unknown" : std::string(type.substr(0, type.find(' ')));
}

}  // namespace

Machine describe_machine(const std::string& directory) {
  utsname system{};
  ::uname(&system);
  const std::string model(field_of(read_text("/proc/cpuinfo"), "model name"));
  return {.cpu = model.empty() ? std::string(system.machine) : model,
          .cores = core_count(),
          .memory_bytes = number_of(read_text("/proc/meminfo"), "MemTotal") * kKiB,
          .kernel = std::string(system.sysname) + " " + system.release,
          .file_system = file_system_type(directory)};
}

int core_count() {
  cpu_set_t allowed{};
  return ::sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : 1;
}

void tune_load_generator() {
  ::mallopt(M_MMAP_MAX, 0);
  ::mallopt(M_TRIM_THRESHOLD, -1);
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);  // if this fails, the connection that exceeds the limit reports it
}

void prefault_free_memory(std::uint64_t bytes) {
  constexpr std::uint64_t kPrefaultBytesMax = 512 * kMiB;  // /proc/meminfo does not show the limit of a container
  bytes = std::min({bytes, kPrefaultBytesMax, number_of(read_text("/proc/meminfo"), "MemFree") * kKiB / 2});
  void* const memory =
      ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
  if (memory != MAP_FAILED) ::munmap(memory, bytes);
}

}  // namespace braid::bench
