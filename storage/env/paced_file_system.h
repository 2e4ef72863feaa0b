#pragma once

#include <memory>

#include "storage/env/file_system.h"

namespace braid::storage {

/// Wraps `files` so that the scheduler paces every file that is opened through it, on whichever thread it is used.
std::unique_ptr<FileSystem> pace_file_system(std::unique_ptr<FileSystem> files, std::shared_ptr<IoScheduler> scheduler);

}  // namespace braid::storage
