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

/// The requests that a block device has completed, for all programs.
struct DiskCounters {
  std::uint64_t reads = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t written_bytes = 0;

  DiskCounters since(const DiskCounters& earlier) const {
    return {reads - earlier.reads, read_bytes - earlier.read_bytes, writes - earlier.writes,
            written_bytes - earlier.written_bytes};
  }
};
/// Those of the device of a directory. None if it has no single device.
std::optional<DiskCounters> read_disk_counters(const std::string& directory);

}  // namespace braid::bench
