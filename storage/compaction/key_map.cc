#include "storage/compaction/key_map.h"

#include <algorithm>

namespace braid::storage {
namespace {

/// A slot takes 25 bytes. While the table doubles, there are about 3.5 slots for each key.
constexpr std::size_t kTableBytesPerKey = 88;
constexpr std::size_t kKeyBlockBytes = std::size_t{64} << 10;

}  // namespace

bool KeyMap::put(protocol::ByteView key, Offset offset) {
  if (const auto known = latest_.find(protocol::as_text(key)); known != latest_.end()) {
    known->second = offset;
    return true;
  }
  const std::size_t needed = key.size() + kTableBytesPerKey;
  if (!latest_.empty() && bytes_ + needed > bytes_max_) return false;
  bytes_ += needed;
  latest_.emplace(copy(protocol::as_text(key)), offset);
  return true;
}

bool KeyMap::supersedes(protocol::ByteView key, Offset offset) const {
  const auto known = latest_.find(protocol::as_text(key));
  return known != latest_.end() && known->second > offset;
}

std::string_view KeyMap::copy(std::string_view key) {
  const std::size_t unused = blocks_.empty() ? 0 : blocks_.back().capacity() - blocks_.back().size();
  if (unused <= key.size()) {
    bytes_ += unused;
    blocks_.emplace_back().reserve(std::max(kKeyBlockBytes, key.size()));
  }
  const std::string_view block = blocks_.back().append(key);
  return block.substr(block.size() - key.size());
}

}  // namespace braid::storage
