#include "broker/partition/remote/commit_rules.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"

namespace braid::broker {

std::optional<RemotePartition> with_update(const RemotePartition& state, const RemoteUpdate& update) {
  if (state.manifest != update.predecessor) return std::nullopt;
  RemotePartition next = update.next;
  next.gap_end = std::max(next.gap_end, state.gap_end);
  next.unswept_objects = state.unswept_objects + state.totals.objects + update.uploaded_objects - next.totals.objects;
  next.unswept_bytes = state.unswept_bytes + state.totals.bytes + update.uploaded_bytes - next.totals.bytes;
  if (!state.manifest.empty() || next.unswept_objects > 0) {
    next.swept_start = state.swept_start;
    next.swept_sequence = state.swept_sequence;
  }
  next = with_start(std::move(next), state.start);
  protocol::check(next.end >= state.end, "a commit does not lower the remote end");
  return next;
}

RemotePartition with_start(RemotePartition state, storage::Offset start) {
  state.start = std::max(state.start, start);
  if (state.start > state.end) {
    state.end = state.start;
    state.last_epoch = storage::LeaderEpoch{-1};
    state.spanning.clear();
  }
  return state;
}

RemotePartition with_sweep(RemotePartition state, const SweptRange& swept) {
  state.swept_start = std::max(state.swept_start, swept.start);
  state.swept_sequence = std::max(state.swept_sequence, swept.sequence);
  if (state.swept_start >= state.manifest_start) state.unswept_objects = state.unswept_bytes = 0;
  return state;
}

RemotePartition later_state(const RemotePartition& first, const RemotePartition& second) {
  const bool is_second = second.manifest.sequence > first.manifest.sequence;
  return with_start(is_second ? second : first, std::max(first.start, second.start));
}

// Without uploads and without remote records, the local log is the whole log.
storage::Offset local_deletion_end(const RemotePartition* state, const TieringSettings& settings) {
  if (settings.copy_disabled && (state == nullptr || !state->has_records())) return storage::Offset{INT64_MAX};
  return state == nullptr ? storage::Offset{0} : state->end;
}

}  // namespace braid::broker
