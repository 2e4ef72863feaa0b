#pragma once

#include <cstdint>
#include <string_view>

namespace braid::storage {

/// How a data directory stores its records. It is chosen when the directory is created.
enum class Layout : std::uint8_t {
  kCommitLog,  // one log shared by all partitions
  kPartition,  // one log per partition, as in Kafka
};

/// The value of storage.layout.
constexpr const char* name_of(Layout layout) { return layout == Layout::kCommitLog ? "commitlog" : "partition"; }
/// The name must have been validated.
constexpr Layout layout_named(std::string_view name) {
  return name == name_of(Layout::kPartition) ? Layout::kPartition : Layout::kCommitLog;
}

}  // namespace braid::storage
