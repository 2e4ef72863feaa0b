#pragma once

#include <string_view>

#include "storage/env/file_system.h"

/// Writes files whose whole content is in memory. Calls block on the disk. A path must have one writer at a time.
namespace braid::storage {

/// What is fsynced before a call returns.
enum class FileSync { kNothing, kContent, kContentAndName };

/// Creates a file or overwrites it in place, so that space reserved in it is used. It is not atomic.
Result<void> write_whole_file(FileSystem& files, std::string_view path, ByteView bytes, FileSync sync);

/// Writes a temporary file and renames it to `path`. After an error or a crash, `path` has its old or its new content;
/// after a power loss too, unless `sync` is kNothing. The temporary file may remain, and the next call reuses it.
Result<void> replace_whole_file(FileSystem& files, std::string_view path, ByteView bytes,
                                FileSync sync = FileSync::kContentAndName, std::string_view temporary_suffix = ".tmp");

}  // namespace braid::storage
