#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "storage/env/passing_file_system.h"

namespace braid::storage {

/// The control of the power-cut test: writes log entries through the page cache and skips their fsync. Everything else,
/// including the creation of files, stays durable, so that the store still opens.
class UnsyncedFileSystem final : public PassingFileSystem {
 public:
  explicit UnsyncedFileSystem(std::unique_ptr<FileSystem> below)
      : PassingFileSystem(*below), below_(std::move(below)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    const bool is_log = path.starts_with("commitlog/") || path.ends_with(".log");
    if (!is_log || options.mode != OpenMode::kWrite) return below_->open(path, options);
    options.direct = false;
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::unique_ptr<File>(std::make_unique<UnsyncedFile>(std::move(file)));
  }

 private:
  class UnsyncedFile final : public PassingFile {
   public:
    using PassingFile::PassingFile;
    Result<void> sync() override { return protocol::ok(); }
  };

  const std::unique_ptr<FileSystem> below_;
};

}  // namespace braid::storage
