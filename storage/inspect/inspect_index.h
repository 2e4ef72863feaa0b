#pragma once

#include <cstdint>
#include <string>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::storage {

/// Lists the entries of an IndexFile, Braid's or RocketMQ's. `path` is a file, a directory of such files, or a
/// directory that has one under `index` or `shard-0/index`.
InspectSummary inspect_index(FileSystem& files, const std::string& path, InspectFormat format, std::uint64_t rows_max,
                             InspectSink& sink);

}  // namespace braid::storage
