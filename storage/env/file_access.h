#pragma once

#include <string>

#include "protocol/base/result.h"

namespace braid::storage {

/// Checks that this process can read and write everything below `directory`. Returns a message that names the first
/// path it cannot use, or an empty string.
std::string find_inaccessible_path(const std::string& directory);

/// If the process runs as root, permanently switches it to the user and group that own `path`, so that the files it
/// creates stay usable by that user. Does nothing for other users.
protocol::Result<void> act_as_owner_of(const std::string& path);

}  // namespace braid::storage
