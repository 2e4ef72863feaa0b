#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "broker/cluster/model/partition_state.h"
#include "protocol/base/bytes.h"
#include "storage/env/file_system.h"

/// The files that hold a replica's records outside its log: new copies, and records that it had to discard. Format:
/// docs/internals/formats/replica_copies.md. All functions that take a file system wait for the disk.
namespace braid::broker {

inline constexpr std::string_view kCopyDirectory = "copies";
inline constexpr std::string_view kDiscardedDirectory = "discarded";

/// The path of a complete copy.
std::string copy_path(const ReplicaKey& key);
/// The paths of all copies, complete or not.
protocol::Result<std::set<std::string>> list_copies(storage::FileSystem& files);

/// Writes at the file's end, which is `position`. At position 0 it creates the file and its directories.
protocol::Result<void> extend_side_file(storage::FileSystem& files, const std::string& path, std::uint64_t position,
                                        protocol::ByteView bytes);
/// Fsyncs the file and durably gives it its final name in the same directory.
protocol::Result<void> complete_side_file(storage::FileSystem& files, const std::string& from, const std::string& to);
/// Durable when it returns. A missing file is no error.
protocol::Result<void> remove_side_file(storage::FileSystem& files, const std::string& path);

/// Whole frames from `position` on, at least one unless the file ends there. Fails with corrupt.
protocol::Result<protocol::Bytes> read_frames(storage::FileSystem& files, const std::string& path,
                                              std::uint64_t position);

/// The free space that side files may use.
protocol::Result<std::uint64_t> spare_bytes(storage::FileSystem& files);
/// The size of a file, or of all files below a directory; 0 if there is neither.
protocol::Result<std::uint64_t> tree_bytes(storage::FileSystem& files, const std::string& path);

}  // namespace braid::broker
