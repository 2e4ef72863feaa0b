#pragma once

#include <atomic>
#include <memory>
#include <string_view>

#include "storage/env/passing_file_system.h"
#include "storage/errors.h"

namespace braid::storage {

/// The file system as one segment sees it. A segment's file names can pass to another segment, after a truncation or
/// when a topic is created again. However long a call stalls, open() never returns a file of that successor.
/// Thread-safe.
class SegmentFiles final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  /// Fails with stale_read once the segment is retired.
  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    Result<std::unique_ptr<File>> file = PassingFileSystem::open(path, options);
    if (is_retired_) return make_error_code(StorageErrc::stale_read);
    return file;
  }

  /// Must be called before the files lose their names.
  void retire() { is_retired_ = true; }
  bool is_retired() const { return is_retired_; }

 private:
  std::atomic<bool> is_retired_{false};
};

}  // namespace braid::storage
