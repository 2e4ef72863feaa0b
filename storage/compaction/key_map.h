#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "storage/types.h"

namespace braid::storage {

/// The latest offset of each key, in bounded memory. It holds whole keys, so no hash collision can delete a record.
class KeyMap {
 public:
  explicit KeyMap(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Returns false if the key is new and does not fit. The first key always fits, so every pass makes progress.
  bool put(protocol::ByteView key, Offset offset);
  /// True if the key has a record after `offset`.
  bool supersedes(protocol::ByteView key, Offset offset) const;

 private:
  std::string_view copy(std::string_view key);

  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<std::string> blocks_;  // own the keys; a block never grows beyond its capacity
  boost::unordered_flat_map<std::string_view, Offset, std::hash<std::string_view>> latest_;
};

}  // namespace braid::storage
