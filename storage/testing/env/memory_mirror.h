#pragma once

#include <cstdint>

#include "storage/env/descriptor.h"
#include "storage/testing/env/memory_disk.h"

namespace braid::storage {

/// A copy of one file of a MemoryDisk in anonymous memory, which can be mapped. Every change of the file is repeated in
/// it, so a mapping shows overwritten bytes as on a real disk. Truncated bytes read as zeros instead of raising SIGBUS.
/// Used by the holder of the file system's mutex.
class MemoryMirror {
 public:
  MemoryMirror(const MemoryDisk& disk, std::uint64_t file);

  int descriptor() const { return descriptor_.number(); }
  /// Takes over the file's size, and its bytes in this range.
  void update(const MemoryDisk& disk, FileRange changed);

 private:
  const Descriptor descriptor_;
  const std::uint64_t file_;
  std::uint64_t size_bytes_ = 0;
  std::uint64_t capacity_bytes_ = 0;  // the largest size so far
};

}  // namespace braid::storage
