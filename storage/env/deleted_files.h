#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>

#include "storage/env/mapped_file.h"

namespace braid::storage {

/// How much space unsent responses may keep in the deleted files of one disk, and for how long.
struct DeletedFileLimits {
  std::uint64_t bytes = UINT64_MAX;
  std::chrono::milliseconds time = std::chrono::milliseconds::max();
};

/// A deleted file that a response keeps open.
struct DeletedFile {
  std::uint64_t bytes = 0;
  std::chrono::milliseconds age{0};  // since its deletion
};

/// The files whose responses have to give up. Those that were deleted less than kDeletedFileGrace ago do not count
/// against the bytes. Of the others the largest go first, which disconnects the fewest consumers.
std::set<FileId> select_abandoned(const std::map<FileId, DeletedFile>& files, const DeletedFileLimits& limits);

}  // namespace braid::storage
