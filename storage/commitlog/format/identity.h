#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// The version of the data directory format that this program writes. It reads all earlier versions.
inline constexpr std::uint32_t kFormatVersion = 3;
/// The version of a directory that is one of several. It adds the file of layout/directory_record.h.
inline constexpr std::uint32_t kMultiDirectoryFormatVersion = 4;
/// The same two for a directory whose metadata has tiered topics. No file has another format.
inline constexpr std::uint32_t kTieredFormatVersion = 5;
inline constexpr std::uint32_t kTieredMultiDirectoryFormatVersion = 6;
/// The format version in which checkpoints and the partition catalog last changed.
inline constexpr std::uint32_t kStateFileVersion = 2;
constexpr bool is_readable_format(std::uint32_t version) {
  return version >= 1 && version <= kTieredMultiDirectoryFormatVersion;
}

/// The values of Identity::layout.
inline constexpr std::uint32_t kCommitLogLayoutId = 1;
inline constexpr std::uint32_t kPartitionLayoutId = 2;

/// Who a store is: what nothing else could say again. docs/internals/formats/commit_log.md. A value.
struct Identity {
  std::uint32_t layout = kCommitLogLayoutId;
  protocol::Uuid store;
  protocol::Uuid cluster;
  std::uint32_t seed = 0;               // of the entries' header CRC
  std::int64_t file_bytes = 0;          // of a log file
  std::int64_t unsynced_bytes_max = 0;  // the log is never further ahead of its synced position
  std::uint32_t version = kFormatVersion;
  bool has_log = false;  // an entry has been made durable, so an empty commitlog/ means lost data

  bool operator==(const Identity&) const = default;
};

struct StoredIdentity {
  Identity identity;
  std::uint64_t sequence = 0;
  bool repaired = false;  // a slot was damaged: it was written again
};

/// The identity in the file "identity". nullopt when there is no such file; no_identity when both slots are damaged;
/// foreign for a version or layout that we don't know. Writes a damaged slot again.
Result<std::optional<StoredIdentity>> load_identity(FileSystem& files);

/// Both slots as they are, nullopt for a damaged one; nothing is written. Errors: the file can't be read; foreign, also
/// for a layout other than `layout`.
Result<std::array<std::optional<StoredIdentity>, 2>> read_identity(FileSystem& files,
                                                                   std::uint32_t layout = kCommitLogLayoutId);

/// One slot, sync, the other slot, sync; makes the file. After a cut in between one of both is found.
Result<void> store_identity(FileSystem& files, const Identity& identity, std::uint64_t sequence);

/// Replaces the stored identity, but never lowers its version.
Result<void> update_identity(FileSystem& files, const Identity& identity);

}  // namespace braid::storage
