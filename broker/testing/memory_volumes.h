#pragma once

#include <cerrno>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "broker/directories/disks/volumes.h"
#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker {

/// One file system in memory for the shard of each data directory. Any thread.
class MemoryVolumes final : public Volumes {
 public:
  /// The shard of a data directory, which is created if it does not exist.
  storage::MemoryFileSystem& shard(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    return shards_[directory + std::string(kShard)];
  }
  /// Every call for an unreachable directory fails with EIO. Its open files keep working.
  void set_reachable(const std::string& directory, bool reachable) {
    const std::lock_guard lock(mutex_);
    unreachable_.erase(directory + std::string(kShard));
    if (!reachable) unreachable_.insert(directory + std::string(kShard));
  }

  protocol::Result<std::unique_ptr<storage::FileSystem>> open(const std::string& path) override {
    const std::lock_guard lock(mutex_);
    if (unreachable_.contains(path)) return storage::file_error(EIO);
    if (!shards_.contains(path)) return storage::file_error(ENOENT);
    return std::unique_ptr<storage::FileSystem>(std::make_unique<storage::PassingFileSystem>(shards_[path]));
  }
  std::error_code create_directories(const std::string& path) override {
    const std::lock_guard lock(mutex_);
    shards_.try_emplace(path);
    return {};
  }
  /// Finds only the files of shards. The identity stands for the shard.
  protocol::Result<FileIdentity> identify(const std::string& path) override {
    const std::size_t at = path.find(kShard);
    if (at == std::string::npos) return storage::file_error(ENOENT);
    const std::string root = path.substr(0, at + kShard.size());
    TRY(const auto files, open(root));
    TRY_DO(files->open(path.substr(root.size() + 1), {}));
    return FileIdentity{std::hash<std::string>()(root), 0};
  }
  std::string find_inaccessible_path(const std::string& /*directory*/) override { return {}; }

 private:
  static constexpr std::string_view kShard = "/shard-0";

  std::mutex mutex_;
  std::map<std::string, storage::MemoryFileSystem> shards_;
  std::set<std::string> unreachable_;
};

}  // namespace braid::broker
