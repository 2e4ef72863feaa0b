#pragma once

#include <memory>

#include "protocol/base/result.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// Whoever writes to a shard's directory holds it. in_use while another does.
Result<std::unique_ptr<FileLock>> lock_store(FileSystem& files);

}  // namespace braid::storage
