#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/log_store.h"
#include "storage/relocation/relocation_table.h"

namespace braid::storage {

inline constexpr std::string_view kRelocationTopic = "__braid_relocations";
inline constexpr TopicId kRelocationTopicId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 'r', 'e', 'l', 'o', 'c'}};

/// The log of RelocationEntry records: an internal partition of the store that it describes, so it shares that store's
/// fsyncs, recovery and reserve on a full disk. An entry reaches the RelocationTable only through this class, after it
/// has been appended. Used on the lane; changes fail as LogStore::reserve does.
class RelocationCatalog {
 public:
  /// The arguments must outlive this object. `inner` is the wrapped store.
  RelocationCatalog(LogStore& inner, RelocationTable& table, StoreChanges& changes, const protocol::Clock& clock)
      : inner_(inner),
        table_(table),
        changes_(changes),
        clock_(clock),
        partition_(inner.find(kRelocationTopicId, QueueId{0})) {}

  /// Installs the latest entry of each partition. Must be called before the store's threads start.
  Result<void> load(RelocationEntries entries);
  /// Durably appends the entries without installing them, and then deletes all earlier ones, damaged or not. Must be
  /// called before the store's threads start.
  Result<void> replace(const RelocationEntries& entries);
  std::optional<PartitionId> partition() const { return partition_; }
  /// Creates the catalog's partition unless it exists. It must be durable before the first segment is written.
  Result<LogPosition> create();

  /// Appends the entry and installs it. `dead_bytes` belongs to its boundary.
  Result<LogPosition> record(PartitionId partition, RelocationEntry changed, std::optional<std::int64_t> dead_bytes);
  /// The same for an entry that goes with a reset of the wrapped store's partition to `start`.
  Result<LogPosition> record_reset(PartitionId partition, RelocationEntry changed, Offset start, NextEpoch epoch);
  /// As in LogStore. A partition that is created again does not inherit the entry of the removed one.
  Result<Created> create_partition(const PartitionSpec& spec);
  Result<LogPosition> remove_partition(PartitionId partition);

  /// True if most entries have been superseded.
  bool is_bloated() const;
  /// Appends the partition's entry again if it is still needed, so that the catalog can be trimmed.
  Result<LogPosition> rewrite(PartitionId partition);
  /// Supersedes the entries that announce a reset which then failed.
  void revoke_failed_resets();

 private:
  Result<void> restore(PartitionId partition, RelocationEntry recorded);
  /// Writes, fsyncs and runs the store's tasks until it is idle.
  Result<void> drain();
  Result<LogPosition> append(const RelocationEntry& entry, bool starts_segment = false,
                             Purpose purpose = Purpose::kEssential);

  LogStore& inner_;
  RelocationTable& table_;
  StoreChanges& changes_;
  const protocol::Clock& clock_;
  std::optional<PartitionId> partition_;
  std::map<PartitionKey, std::uint32_t> removed_generations_;  // of removed partitions that the catalog may still list
  std::set<PartitionId> failed_resets_;
};

}  // namespace braid::storage
