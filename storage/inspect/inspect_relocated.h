#pragma once

#include <string>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"
#include "storage/inspect/inspect_where.h"

/// What verify, where and rebuild do about relocated segments, on both layouts. `shard` is a directory of `files`.
namespace braid::storage {

/// Checks the catalog, and every batch and index entry of the segments that it lists.
void verify_relocated(FileSystem& files, const std::string& shard, InspectOutput& out);
/// Follows a relocated offset to its record. Returns false if the offset is not in the relocated range.
bool locate_relocated(FileSystem& files, const std::string& shard, const WhereInspection& options, InspectOutput& out);
/// Rebuilds the segments' indexes. The shard is the root of `files` and must not be in use.
void reindex_relocated(FileSystem& files, InspectOutput& out);

}  // namespace braid::storage
