#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/directories/disks/volumes.h"
#include "broker/directories/testing/machine/call_stalls.h"
#include "storage/env/split_mix.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker {

/// The disk that is mounted at one path of log.dirs. Its calls take virtual time. For deterministic threads only.
struct FaultyDisk {
  /// Blocks for up to `latency_max`, and for as long as the disk hangs.
  void delay(std::chrono::microseconds latency_max);
  void set_hung(bool is_hung);

  std::unique_ptr<storage::MemoryFileSystem> files;  // of the shard
  std::uint64_t identity = 0;
  storage::SplitMix random{0};
  bool has_shard = false;
  bool mounted = true;  // otherwise the path fails with EIO, and open files keep working
  bool hung = false;
  std::chrono::milliseconds sync_delay{0};  // added to each fsync
  // Of the writes, allocations and holes that succeeded, except those for the saved clock.
  std::uint64_t write_count = 0;
  std::string last_written_path = {};
};

/// Disks in memory that can stall, hang, fail, fill up, lose power and be replaced.
class FaultyVolumes final : public Volumes {
 public:
  FaultyVolumes(const std::vector<std::string>& paths, std::uint64_t capacity_bytes,
                std::chrono::microseconds sync_latency_max, std::uint64_t seed);

  CallStalls& stalls() { return stalls_; }
  FaultyDisk& disk(const std::string& path) { return *mounted_.at(path); }
  /// Mounts another disk with these files, or an empty one.
  void replace(const std::string& path, std::unique_ptr<storage::MemoryFileSystem> files = nullptr);
  /// From now on, every change fails.
  void cut_power();
  /// After the process has ended: leaves on each disk what the cut left.
  void restart(storage::CutVariant variant);

  protocol::Result<std::unique_ptr<storage::FileSystem>> open(const std::string& path) override;
  std::error_code create_directories(const std::string& path) override;
  protocol::Result<FileIdentity> identify(const std::string& path) override;
  std::string find_inaccessible_path(const std::string& /*directory*/) override { return {}; }

 private:
  /// The disk of a path in or below its mount point, once it responds.
  protocol::Result<FaultyDisk*> reach(const std::string& path);

  const std::uint64_t capacity_bytes_;
  const std::chrono::microseconds sync_latency_max_;
  storage::SplitMix random_;
  CallStalls stalls_{random_.next()};
  std::vector<std::unique_ptr<FaultyDisk>> disks_;  // a failed store still uses one that was replaced
  std::map<std::string, FaultyDisk*> mounted_;
};

}  // namespace braid::broker
