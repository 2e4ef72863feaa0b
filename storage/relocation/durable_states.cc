#include "storage/relocation/durable_states.h"

#include <algorithm>

#include "storage/errors.h"

namespace braid::storage {

void DurableStates::keep(PartitionId partition, Offset as_of, ByteView state) {
  const Offset durable = durable_.try_emplace(partition, inner_.view(partition).kept_as_of).first->second;
  inner_.keep_state(partition, as_of, state);
  if (durable != kDiscarded) {
    // A trim that is postponed must persist the latest state, as the layout's own trim does.
    if (layout_.trim_persists_state()) durable_[partition] = Offset{0};
    return;
  }
  const PartitionView current = table_.view(partition);
  const Offset removed_end = std::max(current.start, current.compacted_end);
  if (removed_end.value == 0) return;                  // the whole log can be replayed
  static_cast<void>(persist(partition, removed_end));  // the next call retries
}

Result<void> DurableStates::persist(PartitionId partition, Offset removed_end) {
  const auto durable = durable_.find(partition);
  if (durable == durable_.end() || durable->second >= removed_end) return protocol::ok();
  const PartitionView current = inner_.view(partition);
  const Offset as_of = current.kept_as_of;
  if (current.kept_state.empty()) return protocol::ok();
  const Result<LogPosition> persisted = changes_.note(layout_.persist_state(partition));
  if (layout_.trim_persists_state()) TRY_DO(persisted);  // there, no deletion needs a smaller reservation
  // The deletion may be what frees the disk. The state then becomes durable with the next checkpoint.
  for (const StorageErrc no_space : {StorageErrc::disk_full, StorageErrc::too_large})
    if (persisted.has_error() && persisted.error() == make_error_code(no_space)) return protocol::ok();
  TRY_DO(persisted);
  durable->second = as_of;
  return protocol::ok();
}

}  // namespace braid::storage
