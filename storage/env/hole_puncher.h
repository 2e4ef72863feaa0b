#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// One placeholder covers at most this much, because a scan may read a whole entry or batch into memory.
inline constexpr std::int64_t kPlaceholderBytesMax = std::int64_t{32} << 20;

/// What to do about a file whose bytes an unsent response may still refer to.
enum class LentBytes : std::uint8_t { kWait, kRevoke };

enum class PunchOutcome : std::uint8_t {
  kDone,
  kPartial,  // sockets may hold pages of the file, and more can be freed once may_overwrite() accepts it
  kPostponed,
};

/// Whether the file system of this writable file can punch holes. The file is not changed.
bool can_punch_holes(File& file);

/// Frees runs of deleted records inside a file. Each run gets the header of a placeholder that spans it, so that the
/// file can still be scanned, and the blocks behind that header are deallocated. The headers are durable before the
/// first hole exists, and readers do not check a placeholder's payload, so a crash at any point leaves a valid file.
///
/// A page that a socket may hold is never changed: it is detached before a header is written, and a hole drops only
/// whole folios. One thread.
class HolePuncher {
 public:
  /// Returns nullopt if the file may not be changed now. `file` is `path` in `files`. It must be writable, and both
  /// must outlive the result.
  static Result<std::optional<HolePuncher>> begin(FileSystem& files, std::string path, File& file, LentBytes lent);

  /// Whether a power loss leaves a header at this place either old or new.
  static bool is_atomic(FileRange header);
  /// Whether this payload contains a block that can be freed.
  bool has_hole(FileRange payload) const { return hole_in(payload).bytes > 0; }
  /// Continues a CRC-32C over the payload as it will be after finish().
  Result<std::uint32_t> checksum(FileRange payload, std::uint32_t earlier);
  /// Writes the header that precedes the payload, except for its last `unchanged_bytes`. The run stays as it is if its
  /// page cannot be detached.
  Result<void> replace(ByteView header, FileRange payload, std::size_t unchanged_bytes = 0);
  /// Punches the holes. Fails with EOPNOTSUPP if the file system only pretends to.
  Result<void> finish();
  PunchOutcome outcome() const { return may_overwrite_ ? PunchOutcome::kDone : PunchOutcome::kPartial; }

 private:
  HolePuncher(FileSystem& files, std::string path, File& file, bool overwrites)
      : files_(&files), path_(std::move(path)), file_(&file), may_overwrite_(overwrites) {}
  FileRange hole_in(FileRange payload) const;

  FileSystem* files_;
  std::string path_;
  File* file_;
  bool may_overwrite_;
  std::vector<FileRange> holes_;
};

}  // namespace braid::storage
