#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/file_system.h"

namespace braid::storage {

/// A copy-on-write view of another file system: all changes stay in memory. It lets a tool open and recover a store
/// without modifying or locking it. A file keeps the size it had when it was first opened. Directories cannot be
/// renamed, and writes fail with ENOMEM beyond kOverlayBytesMax. Thread-safe; it must outlive its files.
class OverlayFileSystem final : public FileSystem {
 public:
  /// `below` must outlive the overlay.
  explicit OverlayFileSystem(FileSystem& below) : below_(below) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override;
  Result<void> rename(std::string_view from, std::string_view to) override;
  Result<void> remove_file(std::string_view path) override;
  Result<void> make_directory(std::string_view path) override;
  Result<void> remove_directory(std::string_view path) override;
  Result<std::vector<DirectoryEntry>> list(std::string_view directory) override;
  Result<void> sync_directory(std::string_view /*directory*/) override { return protocol::ok(); }
  Result<std::unique_ptr<FileLock>> lock(std::string_view /*path*/) override { return std::make_unique<FileLock>(); }
  Result<DiskSpace> space() override;

 private:
  struct Inode;
  class OverlayFile;

  // The mutex is held.
  Result<std::shared_ptr<Inode>> find(std::string_view path);
  Result<std::shared_ptr<Inode>> find_file(std::string_view path);
  Result<void> link(std::string_view path, std::shared_ptr<Inode> inode);

  FileSystem& below_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Inode>, std::less<>> names_;  // every path used so far; null if removed
  std::size_t copied_bytes_ = 0;
};

}  // namespace braid::storage
