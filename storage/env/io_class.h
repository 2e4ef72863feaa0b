#pragma once

#include <cstdint>

namespace braid::storage {

class IoScheduler;

/// The order in which work gets the disk while durable writes are using it.
enum class IoClass : std::uint8_t {
  kHigh,        // what producers will soon wait for, such as freeing a nearly full disk
  kForeground,  // consumers and replicas
  kBackground,  // the default: relocation, compaction, retention, moves, uploads and indexing
};

}  // namespace braid::storage
