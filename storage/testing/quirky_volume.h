#pragma once

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "storage/env/passing_file_system.h"
#include "storage/limits.h"

namespace braid::storage {

/// Adds the peculiarities of real file systems to the one in memory.
class QuirkyVolume final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::make_unique<QuirkyFile>(std::move(file), *this);
  }
  Result<DiskSpace> space() override {
    TRY(DiskSpace space, PassingFileSystem::space());
    space.total_bytes = reports_size ? space.total_bytes : 0;
    space.available_bytes = reports_size ? space.available_bytes : std::uint64_t{1} << 40;
    space.total_inodes = total_inodes;
    space.available_inodes = available_inodes;
    space.has_inexact_blocks = has_inexact_blocks;
    return space;
  }

  bool reserves = true;  // false: like ZFS with compression, where neither fallocate nor zeros take space
  bool punches = true;
  bool has_inexact_blocks = false;
  bool reports_size = true;  // false makes the store size its files as earlier releases did
  std::uint64_t total_inodes = 0;
  std::uint64_t available_inodes = 0;

 private:
  class QuirkyFile final : public PassingFile {
   public:
    QuirkyFile(std::unique_ptr<File> file, const QuirkyVolume& volume)
        : PassingFile(std::move(file)), volume_(volume) {}
    Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
      return volume_.reserves ? PassingFile::allocate(at, bytes) : truncate(std::max(size().value(), at + bytes));
    }
    Result<void> punch_hole(FileRange range) override {
      return volume_.punches ? PassingFile::punch_hole(range) : file_error(EOPNOTSUPP);
    }

   private:
    Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
      const ByteView first = pieces.front();
      if (volume_.reserves || first.size() < kZerosBytes || first[0] != std::byte{0} ||
          std::memcmp(first.data(), first.data() + 1, first.size() - 1) != 0)
        return PassingFile::write_some(at, pieces);
      TRY_DO(allocate(at, first.size()));
      return first.size();
    }

    const QuirkyVolume& volume_;
  };
};

}  // namespace braid::storage
