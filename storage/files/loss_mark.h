#pragma once

#include "storage/env/file_system.h"
#include "storage/env/whole_file.h"

namespace braid::storage {

/// While this file exists, the store counts as one that has lost fsynced data. The broker deletes it once it has acted
/// on that. See docs/internals/formats/relocation.md.
inline constexpr const char* kCatalogRebuiltPath = "catalog-rebuilt";

/// Durable when it returns.
inline Result<void> mark_lost_data(FileSystem& files) {
  return write_whole_file(files, kCatalogRebuiltPath, {}, FileSync::kContentAndName);
}

}  // namespace braid::storage
