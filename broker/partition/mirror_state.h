#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/base/uuid.h"

namespace braid::broker {

enum class MirrorPhase : std::int8_t {
  kMirroring = 0,
  kPromoting = 1,  // the leaders abort open transactions and record where the mirrored records end
  kPromoted = 2,
};

/// Why mirroring does not proceed. `cause` is one of broker/mirror/status/causes.h, and empty if there is no error.
struct MirrorError {
  std::string cause = {};
  std::string message = {};

  bool empty() const { return cause.empty(); }
  bool operator==(const MirrorError&) const = default;
};

/// The source wrote the batches from `start` on in its leader epoch `epoch`, which is -1 if that is unknown.
struct SourceEpoch {
  std::int32_t epoch = -1;
  std::int64_t start = 0;

  bool operator==(const SourceEpoch&) const = default;
};

/// Whether the copy of a partition has ever reached the source's end.
enum class CopyStage : std::int8_t {
  kFirstCopy,
  kCaughtUp,
  kUnknown,  // the topic was created below feature level 2
};

struct MirroredPartition {
  std::int64_t start = 0;           // of the local log when it is created: the base offset of the source's first batch
  std::int64_t source_start = 0;    // the source's log start at that time, which may lie inside that batch
  std::int64_t end = -1;            // of the mirrored records, once promotion has fixed it
  std::int64_t complete_at_ms = 0;  // the log has every tombstone that the source had at this time
  std::vector<SourceEpoch> epochs = {};  // the latest few, each recorded before its first batch is appended
  bool has_caught_up = false;            // recorded before the batch that first reaches the source's end is appended
};

/// What the metadata says about a topic that is or was mirrored: docs/internals/decisions/mirroring.md. Immutable once
/// shared.
struct MirrorState {
  protocol::Uuid source_id = {};  // unset if the source has no topic ids
  std::int32_t source_partitions = 0;
  MirrorPhase phase = MirrorPhase::kMirroring;
  MirrorError stop = {};                                      // why mirroring has stopped for good
  std::map<std::int32_t, MirroredPartition> partitions = {};  // an absent one has the defaults
  bool tracks_catch_up = false;                               // the leaders record `has_caught_up`

  bool is_read_only() const { return phase != MirrorPhase::kPromoted; }
  bool follows_source() const { return phase == MirrorPhase::kMirroring && stop.empty(); }

  const MirroredPartition& partition(std::int32_t index) const {
    static const MirroredPartition kDefaults;
    const auto found = partitions.find(index);
    return found == partitions.end() ? kDefaults : found->second;
  }

  CopyStage stage(std::int32_t index) const {
    if (!tracks_catch_up) return CopyStage::kUnknown;
    return partition(index).has_caught_up ? CopyStage::kCaughtUp : CopyStage::kFirstCopy;
  }

  /// Whether the batch at this offset has a producer id of the source.
  bool is_from_source(std::int32_t index, std::int64_t offset) const {
    const std::int64_t end = partition(index).end;
    return end >= 0 ? offset < end : is_read_only();
  }
};

}  // namespace braid::broker
