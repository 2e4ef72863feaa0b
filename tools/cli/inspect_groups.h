#pragma once

#include <string>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::broker {

/// `braid inspect groups`: the groups, members and offsets that a coordinator would load from a data directory.
void inspect_groups(storage::FileSystem& files, const std::string& path, storage::InspectOutput& out);

}  // namespace braid::broker
