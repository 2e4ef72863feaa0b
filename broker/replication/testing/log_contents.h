#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/types.h"

/// What the batches of a simulated log mean to consumers and to compaction.
namespace braid::broker {

inline constexpr std::size_t kSimulatedKeys = 24;
inline constexpr std::size_t kSimulatedProducers = 2;

struct BatchContent {
  enum class Kind : std::uint8_t { kValue, kTombstone, kCommitMarker, kAbortMarker };

  std::uint32_t id = 0;  // no other batch has it
  std::uint16_t key = 0;
  std::uint8_t producer = 0;  // 0: not in a transaction
  Kind kind = Kind::kValue;

  bool is_marker() const { return kind == Kind::kCommitMarker || kind == Kind::kAbortMarker; }
  bool operator==(const BatchContent&) const = default;
};

struct SimulatedBatch {
  storage::Offset base = {};
  storage::Offset end = {};
  BatchContent content = {};
  bool operator==(const SimulatedBatch&) const = default;
};

/// What a read_committed consumer learns from a log. Correct compaction does not change it.
struct CommittedView {
  std::array<std::optional<std::uint32_t>, kSimulatedKeys> latest_values = {};
  std::optional<storage::Offset> first_open_transaction = {};
};

/// The view of the batches that end above `start`, and at or below `end`.
CommittedView read_committed(std::span<const SimulatedBatch> batches, storage::Offset start, storage::Offset end);

/// One pass of compaction.
struct CompactionPass {
  storage::Offset end = {};          // everything below it is committed
  storage::Offset purge_limit = {};  // tombstones and markers below it go, if an earlier pass has seen them
};

struct CompactionOutcome {
  std::vector<SimulatedBatch> kept;
  std::vector<std::uint32_t> removed_ids;
  storage::Offset compacted_end;
};

CompactionOutcome compact(std::span<const SimulatedBatch> batches, storage::Offset compacted_end, CompactionPass pass);

}  // namespace braid::broker
