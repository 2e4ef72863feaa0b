// Making the kept state of a RelocatingStore durable before the batches that it was derived from disappear.
#include <algorithm>

#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::storage {
namespace {

/// In durable_states_: a truncation or a reset has discarded the state.
constexpr Offset kStateDiscarded{-1};

}  // namespace

void RelocatingStore::keep_state(PartitionId partition, Offset as_of, ByteView state) {
  const Offset durable = durable_states_.try_emplace(partition, inner_.view(partition).kept_as_of).first->second;
  inner_.keep_state(partition, as_of, state);
  if (durable != kStateDiscarded) return;
  const PartitionView current = view(partition);
  const Offset removed_end = std::max(current.start, current.compacted_end);
  if (removed_end.value == 0) return;                        // the whole log can be replayed
  static_cast<void>(persist_state(partition, removed_end));  // the next call retries
}

void RelocatingStore::note_discarded_state(PartitionId partition) { durable_states_[partition] = kStateDiscarded; }

Result<void> RelocatingStore::persist_state(PartitionId partition, Offset removed_end) {
  const auto durable = durable_states_.find(partition);
  if (durable == durable_states_.end() || durable->second >= removed_end) return protocol::ok();
  const PartitionView current = inner_.view(partition);
  const Offset as_of = current.kept_as_of;
  if (current.kept_state.empty()) return protocol::ok();
  const Result<LogPosition> persisted = noted(layout_->persist_state(partition));
  // The deletion may be what frees the disk. The state then becomes durable with the next checkpoint.
  for (const StorageErrc no_space : {StorageErrc::disk_full, StorageErrc::too_large})
    if (persisted.has_error() && persisted.error() == make_error_code(no_space)) return protocol::ok();
  TRY_DO(persisted);
  durable->second = as_of;
  return protocol::ok();
}

}  // namespace braid::storage
