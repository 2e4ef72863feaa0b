#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

using DirectoryId = protocol::Uuid;

/// The name of the record in a shard's directory. A broker that has only ever had one data directory has no such file.
inline constexpr const char* kDirectoryRecordPath = "directories";

/// What ties the data directories of one broker together. The format is in docs/internals/formats/directories.md.
struct DirectoryRecord {
  using PartitionName = std::pair<TopicId, std::int32_t>;

  DirectoryId self = {};
  DirectoryId metadata = {};  // the directory that holds the broker's metadata
  // Only the metadata directory has these. Every directory in the other two is in `paths`.
  std::map<DirectoryId, std::string> paths = {};  // where each directory was last seen
  std::map<PartitionName, DirectoryId> partitions = {};
  std::map<PartitionName, DirectoryId> moves = {};  // the targets of those `partitions` that are being moved

  bool holds_metadata() const { return self == metadata; }
  bool operator==(const DirectoryRecord&) const = default;
};

protocol::Bytes encode_directory_record(const DirectoryRecord& record);
/// Fails with corrupt, or with foreign for a newer format.
Result<DirectoryRecord> decode_directory_record(ByteView bytes);

/// Returns nothing for a directory that is not part of a set. Fails with corrupt if the file is damaged, or if it is
/// missing although the format version requires it.
Result<std::optional<DirectoryRecord>> load_directory_record(FileSystem& files);
/// Replaces the file atomically and durably. After StorageErrc::failed, a crash may leave either record. Every other
/// error leaves the old one. In the metadata directory it then reserves the space for the next record, if there is any.
Result<void> save_directory_record(FileSystem& files, const DirectoryRecord& record);
/// Occupies the blocks into which the record will be saved once it has `added_partitions` more, so that this succeeds
/// on a full disk. It takes space for further growth if it can.
Result<void> reserve_directory_record(FileSystem& files, const DirectoryRecord& record, std::size_t added_partitions);
/// Raises the format version of a store that has a record, so that releases with only one data directory refuse it. The
/// store's threads must not be running.
Result<void> raise_to_multi_directory_format(FileSystem& files);

bool has_tiered_format(FileSystem& files);
/// Raises the format version, so that releases without tiered storage refuse the directory before they change it. The
/// store may be running, once it has made its first write.
Result<void> raise_to_tiered_format(FileSystem& files);

}  // namespace braid::storage
