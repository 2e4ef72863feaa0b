#pragma once

#include <functional>
#include <string>

#include "storage/env/file_system.h"

namespace braid::broker {

/// Visits each file at or below `path`. The visitor must not block, or the broker could change the tree meanwhile.
void visit_files(storage::FileSystem& files, const std::string& path,
                 const std::function<void(const std::string& path, storage::File&)>& visit);
std::string whole_content(storage::File& file);

}  // namespace braid::broker
