#pragma once

#include <cstdint>
#include <string>

namespace braid::storage {

/// A byte in a file, for messages.
struct FilePosition {
  std::string path;  // relative to the shard's directory
  std::int64_t position = 0;
};

}  // namespace braid::storage
