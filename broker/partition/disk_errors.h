#pragma once

#include <memory>
#include <string>

#include "protocol/base/clock.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Wraps the file system rooted at `directory` so that every failed write is logged with its file and errno. A full
/// disk is logged once a minute. `clock` must outlive the result.
std::unique_ptr<storage::FileSystem> log_disk_errors(std::unique_ptr<storage::FileSystem> files,
                                                     const std::string& directory, const protocol::Clock& clock);

}  // namespace braid::broker
