#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "storage/env/file_system.h"

/// Makes many files durable without syncfs, which would also wait for the data of other programs. These functions keep
/// one file open at a time, and are paced by the file system's scheduler. They skip paths that no longer exist.
/// After a failure nothing is known about the files, so a full disk is reported as a write_back_error().
/// See docs/internals/decisions/disk_scheduling.md.
namespace braid::storage {

/// Ordered, so that the same operations cause the same system calls.
using PathSet = std::set<std::string, std::less<>>;

/// Makes the contents of the files durable, but not their names.
Result<void> sync_files(FileSystem& files, const PathSet& paths);

/// Makes the names in the directories durable.
Result<void> sync_directories(FileSystem& files, const PathSet& directories);

/// Makes all files and names below a directory durable, whichever process wrote them. Symbolic links are not followed.
Result<void> sync_tree(FileSystem& files, const std::string& directory);

/// Sends all dirty pages of a file to the disk and waits. If several threads do this for many files before the first
/// fsync, the files share one commit of the file system's journal. An error counts as a failed fsync.
Result<void> write_back_file(File& file);
Result<void> write_back_file(FileSystem& files, std::string_view path);

}  // namespace braid::storage
