#pragma once

#include <cstdint>

#include "protocol/base/result.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/state/log_files.h"
#include "storage/types.h"

namespace braid::storage {

/// A log file that is complete and fsynced.
struct ClosedFile {
  LogGeometry geometry;
  std::uint32_t seed = 0;
  LogPosition position;
  bool is_from_earlier_run = false;  // only then is the file read, to find its filler
};

/// The size of a closed file up to the end of its filler's block, which the writer has padded with zeros.
constexpr std::int64_t bytes_through_filler(LogGeometry geometry, LogPosition filler) {
  return round_up(geometry.place_in_file(filler) + kEntryHeaderBytes, kBlockBytes);
}

/// Removes what follows the file's filler: the records of a reused file's earlier life, and the blocks that an early
/// roll left unused. No response can refer to these bytes. The result is durable, and the call can be repeated.
Result<void> clear_file_end(LogFiles& files, const ClosedFile& closed);

}  // namespace braid::storage
