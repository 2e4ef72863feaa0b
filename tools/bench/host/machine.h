#pragma once

#include <cstdint>
#include <string>

namespace braid::bench {

/// The hardware and operating system that a result was measured on.
struct Machine {
  std::string cpu = {};
  int cores = 1;
  std::uint64_t memory_bytes = 0;
  std::string kernel = {};
  std::string file_system = {};
};

/// Describes this machine, with the file system that holds `directory`.
Machine describe_machine(const std::string& directory);
/// The number of cores that this process may use.
int core_count();

/// Raises this process's descriptor limit, and makes it keep freed memory so that buffers are faulted in only once.
void tune_load_generator();
/// Faults in and frees memory. Some virtual machines return free pages to their host, and the cost of getting them back
/// would be charged to whichever broker writes through the page cache.
void prefault_free_memory(std::uint64_t bytes);

}  // namespace braid::bench
