#pragma once

#include <cstdint>
#include <string>

#include "storage/env/file_system.h"

namespace braid::storage {

/// The suffix of the copy that shrink_log() makes. After a crash it is left over, and may be deleted.
inline constexpr const char* kShrinkingSuffix = ".shrinking";

/// Whether sockets may hold the bytes that a truncation drops. MappingRegistry knows about unsent responses.
enum class DroppedBytes : std::uint8_t {
  kNeverSent,
  kMaybeSent,  // by an earlier store or process, whose sockets can outlive it
  kSent,
};

/// Cuts a .log file to `size_bytes`. Truncation zeroes the rest of the last page in place, and later appends overwrite
/// it, even while a socket holds that page. So if the dropped bytes may be in use, the kept ones are durably copied to
/// a new file that takes the old one's name.
///
/// If the disk is too full for the copy, the file is truncated in place, because the deletions that would free space
/// wait behind the truncation. Before that, unsent responses lose the dropped bytes (MappingRegistry::revoke) and the
/// last page is removed from the page cache. Where that is impossible, the call fails with a full disk and may be
/// repeated.
///
/// Afterwards, also after an error, a File that was open may refer to the old file.
Result<void> shrink_log(FileSystem& files, const std::string& path, std::uint64_t size_bytes, DroppedBytes dropped);

}  // namespace braid::storage
