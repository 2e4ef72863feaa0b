#include "storage/testing/env/memory_state.h"

#include <cerrno>

namespace braid::storage {

void MemoryState::update_mirror(std::uint64_t file, FileRange changed) {
  const auto found = mirrors.find(file);
  if (found == mirrors.end()) return;
  if (const std::shared_ptr<MemoryMirror> mirror = found->second.lock()) return mirror->update(disk, changed);
  mirrors.erase(found);
}

CallInProgress::CallInProgress(MemoryState& state, const MemoryCall& call) {
  if (state.observer) state.observer(call);
  lock_ = std::unique_lock(state.mutex);

  ++state.calls[static_cast<std::size_t>(call.operation)];
  if (call.changes_disk) {
    ++state.changes;
    if (state.changes_left == 0)
      state.has_power = false;
    else
      --state.changes_left;
  }
  if (!state.has_power) {
    failure_ = file_error(ENODEV);
    return;
  }
  const Fault* const fault = state.faults.strike(call.operation, call.path);
  if (fault == nullptr) return;
  switch (fault->effect) {
    case Fault::Effect::kError:
      failure_ = file_error(fault->error);
      struck_ = true;
      return;
    case Fault::Effect::kShort:
      short_ = true;
      return;
  }
}

}  // namespace braid::storage
