#pragma once

#include <cstdint>
#include <string>

#include "storage/env/file_system.h"

/// Recovery keeps what it takes out of a log as "<path>.<number>.cut", beside the original. Nothing reads or deletes
/// these files. Both functions are durable when they return, and give the new path.
namespace braid::storage {

/// Renames the file, which needs no free space.
Result<std::string> move_aside(FileSystem& files, const std::string& path);
/// Copies the file's bytes from `position` on. After an error, no partial copy remains.
Result<std::string> copy_tail_aside(FileSystem& files, const std::string& path, std::uint64_t position);

}  // namespace braid::storage
