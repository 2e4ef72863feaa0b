#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/env/passing_file_system.h"

namespace braid::storage {

/// Runs a function before each call that observes the file system below. The function plays another process that uses
/// the same directory, so a test decides between which two calls that process runs. One thread.
class InterleavedFileSystem final : public PassingFileSystem {
 public:
  /// `other_process` receives the number of the call, from 0. `below` must outlive this object, and this object its
  /// files.
  InterleavedFileSystem(FileSystem& below, std::function<void(std::uint64_t)> other_process)
      : PassingFileSystem(below), other_process_(std::move(other_process)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    interleave();
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::make_unique<InterleavedFile>(*this, std::move(file));
  }
  Result<std::vector<DirectoryEntry>> list(std::string_view directory) override {
    interleave();
    return PassingFileSystem::list(directory);
  }

  std::uint64_t call_count() const { return call_count_; }
  std::size_t open_files_max() const { return open_files_max_; }

 private:
  class InterleavedFile final : public PassingFile {
   public:
    InterleavedFile(InterleavedFileSystem& owner, std::unique_ptr<File> below)
        : PassingFile(std::move(below)), owner_(owner) {
      if (++owner_.open_files_ > owner_.open_files_max_) ++owner_.open_files_max_;
    }
    ~InterleavedFile() override { --owner_.open_files_; }

    Result<std::uint64_t> size() override {
      owner_.interleave();
      return PassingFile::size();
    }
    std::uint64_t skip_hole(std::uint64_t at) override {
      owner_.interleave();
      return PassingFile::skip_hole(at);
    }

   private:
    Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
      owner_.interleave();
      return PassingFile::read_some(at, into);
    }

    InterleavedFileSystem& owner_;
  };

  void interleave() { other_process_(call_count_++); }

  const std::function<void(std::uint64_t)> other_process_;
  std::uint64_t call_count_ = 0;
  std::size_t open_files_ = 0;
  std::size_t open_files_max_ = 0;
};

}  // namespace braid::storage
