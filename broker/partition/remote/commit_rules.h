#pragma once

#include <cstdint>
#include <optional>

#include "broker/partition/remote/remote_state.h"

/// How the committed state of a partition changes. A partition without a state has a default RemotePartition. The
/// caller has checked the generation and the leader epoch. See docs/internals/decisions/tiered_storage.md.
namespace braid::broker {

/// A stored manifest that waits for its commit.
struct RemoteUpdate {
  UploadId predecessor = {};
  RemotePartition next = {};  // state_of_manifest(), and the end of a new gap
  std::int64_t uploaded_objects = 0;
  std::int64_t uploaded_bytes = 0;
};

/// What a finished sweep has deleted.
struct SweptRange {
  storage::Offset start = {};
  std::int64_t sequence = 0;
};

/// Nothing if another manifest has replaced the predecessor, or if this one is committed already. DeleteRecords may
/// have raised the start and the end meanwhile, and they never fall.
std::optional<RemotePartition> with_update(const RemotePartition& state, const RemoteUpdate& update);
/// Raises the log start, and the end if the start passes it.
RemotePartition with_start(RemotePartition state, storage::Offset start);
RemotePartition with_sweep(RemotePartition state, const SweptRange& swept);
/// The later of two committed states of one generation, for metadata that was restored from an older copy.
RemotePartition later_state(const RemotePartition& first, const RemotePartition& second);

/// Whether some records above the log start are in neither tier. Nothing is deleted from the bucket meanwhile.
inline bool has_gap(const RemotePartition& state) { return state.gap_end > state.start; }

/// Local retention keeps the records from this offset on. `state` may be null.
storage::Offset local_deletion_end(const RemotePartition* state, const TieringSettings& settings);

}  // namespace braid::broker
