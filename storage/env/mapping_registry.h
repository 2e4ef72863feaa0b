#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "storage/env/mapped_file.h"

namespace braid::storage {

/// The virtual memory of a process.
struct AddressSpace {
  std::uint64_t limit_bytes = UINT64_MAX;  // RLIMIT_AS
  std::uint64_t used_bytes = 0;            // measured only if there is a limit

  static AddressSpace of_this_process();
  /// What all mappings together may cover.
  std::uint64_t mapped_bytes_max() const;
  /// Whether a mapping of `bytes` may be added to `mapped_bytes` of others.
  bool admits(std::uint64_t bytes, std::uint64_t mapped_bytes) const;
};

/// All mappings of the process. It knows files by device and inode, so it also knows the mappings that were made under
/// another name, or by a store that has failed since. Thread-safe; its mutex is never held while a disk is accessed.
class MappingRegistry {
 public:
  static MappingRegistry& shared();

  /// Takes room for one mapping, unless that would exceed `count_max` mappings or the address space.
  bool reserve(std::size_t bytes, std::size_t count_max, const AddressSpace& space);
  void release(std::size_t bytes);
  std::uint64_t mapped_bytes() const;

  /// Whether a mapping that still exists has lent bytes of the file from `position` on. True if that is unknown.
  bool is_lent(const File& file, std::uint64_t position) const;
  /// Forbids sending the file's bytes from `position` on through any mapping that exists now, and waits for the sends
  /// that are under way.
  Result<void> revoke(const File& file, std::uint64_t position);

 private:
  friend class MappedFile;

  void add(MappedFile& mapping);
  void remove(const MappedFile& mapping);
  bool is_empty() const;

  mutable std::mutex mutex_;
  std::multimap<FileId, MappedFile*> mappings_;
  std::size_t reserved_count_ = 0;
  std::uint64_t reserved_bytes_ = 0;
};

/// Whether no response and no socket can reach the file's bytes from `position` on. Code that changes records in place
/// asks this first. If the answer is no, it uses another file, or revokes the bytes and detaches their page.
bool may_overwrite(File& file, std::uint64_t position);

/// Takes the folio at `position` out of the page cache by a direct write of its block over itself. Unlike eviction,
/// this also works for a folio that a socket holds, which keeps it unchanged. Does nothing without direct I/O.
Result<void> detach_page(FileSystem& files, const std::string& path, std::uint64_t position);

}  // namespace braid::storage
