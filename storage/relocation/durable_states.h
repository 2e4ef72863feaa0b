#pragma once

#include <unordered_map>

#include "storage/relocation/relocation_table.h"

namespace braid::storage {

/// Makes a partition's kept state durable before the batches that it was derived from disappear. Used on the lane.
class DurableStates {
 public:
  /// The arguments must outlive this object.
  DurableStates(LayoutSpace& layout, const RelocationTable& table, StoreChanges& changes)
      : layout_(layout), inner_(layout.store()), table_(table), changes_(changes) {}

  /// As LogStore::keep_state.
  void keep(PartitionId partition, Offset as_of, ByteView state);
  /// Makes the kept state durable before whatever is appended next, unless the durable one covers the batches below
  /// `removed_end`.
  Result<void> persist(PartitionId partition, Offset removed_end);
  /// A truncation or a reset has discarded the state.
  void note_discarded(PartitionId partition) { durable_[partition] = kDiscarded; }
  void note_removal(PartitionId partition) { durable_.erase(partition); }

 private:
  static constexpr Offset kDiscarded{-1};

  LayoutSpace& layout_;
  LogStore& inner_;
  const RelocationTable& table_;
  StoreChanges& changes_;
  std::unordered_map<PartitionId, Offset> durable_;  // a lower bound of its offset, once a state has been replaced
};

}  // namespace braid::storage
