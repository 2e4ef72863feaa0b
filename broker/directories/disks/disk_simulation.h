#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Slows every data directory that this process opens from now on to a storage::DiskModel, for `braid compare`. Call it
/// before other threads run. An empty name selects the real disk.
void select_simulated_disk(std::string_view model);

/// Returns `files` unless a model was selected. Otherwise it wraps them, and logs a warning.
std::unique_ptr<storage::FileSystem> apply_disk_simulation(std::unique_ptr<storage::FileSystem> files,
                                                           const std::string& path, const protocol::Clock& clock);

}  // namespace braid::broker
