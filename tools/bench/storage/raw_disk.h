#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "storage/env/aligned_buffer.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// The floor: a file of blocks that were written before, and nothing but system calls on it. One thread but where it
/// says otherwise.
class RawDisk {
 public:
  /// Prepares `bytes`, a multiple of 1 MiB, in a file that it removes in the end.
  RawDisk(FileSystem& files, std::uint64_t bytes);
  ~RawDisk();
  RawDisk(const RawDisk&) = delete;
  RawDisk& operator=(const RawDisk&) = delete;

  /// How many bytes may be written and not synced.
  static constexpr std::uint64_t kNone = 0;  // each group is synced
  static constexpr std::uint64_t kAll = UINT64_MAX;

  /// MiB/s of direct writes of groups with these sizes in turn, rounded up to blocks, one behind the other.
  double write_direct(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max, std::uint64_t total_bytes);
  /// The same into blocks that are only allocated, as where a log grows.
  double write_new_blocks(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max, std::uint64_t total_bytes);
  /// As write_direct, behind a copy into memory by one thread, which a second one writes: each wakes the other once a
  /// group.
  double write_handed_over(std::span<const std::uint32_t> sizes, std::uint64_t unsynced_max, std::uint64_t total_bytes);
  double write_buffered(std::uint64_t group_bytes, std::uint64_t total_bytes);
  /// Seconds of one fdatasync behind a direct write of a block.
  double sync_seconds(int times);
  /// MiB/s of reads one behind the other.
  double read_through(std::uint64_t piece_bytes);

 private:
  std::uint64_t whole_blocks(std::uint64_t group_bytes) const;
  /// All is synced, as where a stretch of the store's appends begins.
  void settle();
  void write_group(std::uint64_t group, std::uint64_t unsynced_max);

  FileSystem& files_;
  std::uint64_t bytes_;
  std::unique_ptr<File> direct_;
  std::unique_ptr<File> buffered_;
  AlignedBuffer buffer_;
  std::uint64_t at_ = 0;
  std::uint64_t unsynced_ = 0;
};

}  // namespace braid::storage
