#pragma once

#include <string_view>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::storage {

/// Lists live, dead and relocated bytes by topic and by CommitLog file, and the topics that pin each file. `path` is a
/// data directory or a shard of either layout. Never writes.
InspectSummary inspect_space(FileSystem& files, std::string_view path, InspectFormat format, InspectSink& sink);

}  // namespace braid::storage
