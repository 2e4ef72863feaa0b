#pragma once

#include <cstdint>
#include <string>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::storage {

struct FindOptions {
  InspectFormat format = InspectFormat::kText;
  std::string topic = {};
  std::string key = {};
  std::int64_t since = INT64_MIN;  // record timestamps, inclusive
  std::int64_t until = INT64_MAX;
  QueueId from_partition = {};  // where an earlier page ended
  Offset from_offset = {};
  std::uint64_t rows_max = UINT64_MAX;
  bool scan = false;  // ignore the index
};

/// Prints the records with a key, ordered by partition and offset. `path` is a data or shard directory of either
/// layout. Records that the key index does not cover are scanned.
InspectSummary inspect_find(FileSystem& files, const std::string& path, const FindOptions& options, InspectSink& sink);

}  // namespace braid::storage
