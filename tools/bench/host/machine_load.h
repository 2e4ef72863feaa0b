#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace braid::bench {

/// A reading of the CPU time that other programs have used. This process, its children and the kernel's threads, which
/// write back their files, do not count.
class ForeignLoad {
 public:
  static ForeignLoad read();
  double cpu_seconds_since(const ForeignLoad& earlier) const;

 private:
  double visible_seconds_ = 0;  // of the processes in /proc
  double user_seconds_ = 0;  // the machine's user time less all of ours: a lower bound that also holds in a container
};

/// Watches the machine for a quarter of a second, and returns how many cores other programs used.
double measure_foreign_cores();

/// How many cores other programs may use before a measurement counts as disturbed: a tenth of all, at least a quarter
/// of one.
double foreign_cores_max();

/// The read requests that the block device of a directory has completed. None if it has no single device.
std::optional<std::uint64_t> device_read_count(const std::string& directory);

}  // namespace braid::bench
