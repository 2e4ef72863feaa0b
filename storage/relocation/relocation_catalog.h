#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/log_store.h"
#include "storage/relocation/relocation_entry.h"

namespace braid::storage {

inline constexpr std::string_view kRelocationTopic = "__braid_relocations";
inline constexpr TopicId kRelocationTopicId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 'r', 'e', 'l', 'o', 'c'}};

/// The log of RelocationEntry records: an internal partition of the store that it describes, so it shares that store's
/// fsyncs, recovery and reserve on a full disk. Used on the lane.
class RelocationCatalog {
 public:
  /// The store and the clock must outlive this object.
  RelocationCatalog(LogStore& store, const protocol::Clock& clock)
      : store_(store), clock_(clock), partition_(store.find(kRelocationTopicId, QueueId{0})) {}

  std::optional<PartitionId> partition() const { return partition_; }
  /// Reads the latest entry of each partition. Must be called before the store's threads start.
  Result<RelocationEntries> load();
  /// Writes, fsyncs and runs the store's tasks until it is idle. Must be called before the store's threads start.
  Result<void> drain();

  /// Creates the partition unless it exists. Both calls fail as LogStore::reserve does.
  Result<LogPosition> create();
  Result<LogPosition> append(const RelocationEntry& entry);

 private:
  Result<ReadBatches> read(Offset from, Offset end);

  LogStore& store_;
  const protocol::Clock& clock_;
  std::optional<PartitionId> partition_;
};

}  // namespace braid::storage
