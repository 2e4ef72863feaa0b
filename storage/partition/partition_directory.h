#pragma once

#include <span>
#include <string>
#include <string_view>

#include "storage/env/file_system.h"
#include "storage/log_store.h"

/// The name of a partition's directory and the two text files in it, all as in Kafka.
namespace braid::storage {

inline constexpr const char* kPartitionMetadataName = "/partition.metadata";
inline constexpr const char* kEpochCheckpointName = "/leader-epoch-checkpoint";
/// Until it is deleted, a removed partition's directory is named by a number and this suffix.
inline constexpr std::string_view kDeletedSuffix = "-delete";

/// "orders-0". With `unique`, or if that is too long for a file name, the topic id is included.
std::string partition_directory_name(const PartitionSpec& spec, bool unique);
/// Whether the entry is a directory whose name ends like a partition's.
bool is_partition_directory(const DirectoryEntry& entry);
bool is_deleted_directory(const DirectoryEntry& entry);

std::string partition_metadata_text(const TopicId& topic);
std::string epoch_checkpoint_text(std::span<const EpochStart> epochs);

/// Gives a file this content unless it already has it. Does not fsync: recovery restores these files from the catalog.
Result<void> update_text_file(FileSystem& files, const std::string& path, std::string_view text);
/// Deletes both text files, unless the file system needs space for that too.
Result<void> remove_text_files(FileSystem& files, const std::string& directory);
/// Whether the directory has a well-formed partition.metadata with a different topic id.
bool belongs_to_other_topic(FileSystem& files, const std::string& directory, const TopicId& topic);

}  // namespace braid::storage
