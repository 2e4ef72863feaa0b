#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "storage/offsets/start_offset.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/relocation_entry.h"
#include "storage/relocation/store_changes.h"

namespace braid::storage {

/// Knows which records of each partition are in relocated segments and which are in the wrapped store. It trims the
/// wrapped store to a new boundary only after the catalog entry with that boundary has been fsynced, so a crash leaves
/// every record in at least one of the two places. Used on the lane, except where noted.
class RelocationTable {
 public:
  /// The epochs of a partition's catalog entry, followed by those of the wrapped store. Every request takes views, so
  /// they are merged again only after a change.
  struct MergedEpochs {
    /// Identifies the wrapped store's epochs between two truncations, when only their ends can change.
    struct Source {
      Offset inner_start;
      std::size_t count = 0;
      EpochStart first = {};
      EpochStart last = {};
      bool operator==(const Source&) const = default;
    };
    std::optional<Source> source;  // empty after any other change to the partition's Tracked
    std::vector<EpochStart> epochs;
  };

  /// Exists for the partitions that have been trimmed or have a catalog entry.
  struct Tracked {
    std::shared_ptr<const RelocationEntry> entry;  // shared with read plans
    StartOffset start;                             // of the entry
    std::int64_t segment_bytes = 0;
    Cut segments_cut;    // where live records begin in the segments
    Cut inner_cut;       // and in the wrapped store
    Offset inner_start;  // below inner_cut while a trim is deferred or postponed
    std::uint32_t truncations = 0;
    mutable MergedEpochs merged;  // backs the result of view()

    /// True while the entry, not the wrapped store, holds the log start.
    bool owns_start() const { return entry != nullptr && entry->boundary >= inner_start; }
  };

  /// The arguments must outlive this object.
  RelocationTable(const LayoutSpace& layout, StoreChanges& changes)
      : layout_(layout), inner_(layout.store()), changes_(changes) {}

  const Tracked* find(PartitionId partition) const;
  std::int64_t size() const { return std::ssize(tracked_); }
  /// These two are as in LogStore.
  PartitionView view(PartitionId partition) const;
  Offset find_time(PartitionId partition, std::int64_t timestamp) const;
  /// The partition's live records, oldest first.
  std::vector<Span> spans(PartitionId partition, const ListedFiles& listed = std::nullopt) const;
  /// The partition's current state, whether or not it has been recorded.
  RelocationEntry entry(PartitionId partition) const;
  /// True if trimming the wrapped store to `start` would rewrite a large kept state for little gain. Only the catalog
  /// entry then holds the log start, until a later trim is worth its cost.
  bool postpones_trim(PartitionId partition, Offset start) const;
  /// Counts the truncations and resets of the partition. What was derived from an earlier count must not be committed.
  std::uint32_t truncations(PartitionId partition) const;
  /// Any thread. Counts the entries that have been installed or erased.
  std::uint64_t version() const { return version_.load(); }
  /// Any thread. Counts the truncations and resets that may have changed relocated segments.
  std::uint64_t segment_truncations() const { return segment_truncations_.load(); }

  /// Adds the partition unless it is tracked already.
  const Tracked& track(PartitionId partition) { return modify(partition); }
  /// Supplies the dead bytes of the span that begins at the cut. Ignored if no span begins there any more.
  void measured(PartitionId partition, const Cut& cut);
  /// Switches readers to an entry that is durable once the log is synced up to `position`.
  void install(PartitionId partition, RelocationEntry changed, LogPosition position = LogPosition{0},
               std::optional<std::int64_t> dead_bytes = {});
  /// Sets where live records begin in the segments, after an entry with that log start has been installed.
  void cut_segments(PartitionId partition, const Cut& start) { modify(partition).segments_cut = start; }
  /// Trims the wrapped store at once. It must hold the log start.
  Result<LogPosition> trim_inner(PartitionId partition, const Cut& start);
  /// Trims the wrapped store to some of the boundaries that have become durable.
  void apply_deferred_trims();
  bool has_deferred_trims() const { return !deferred_trims_.empty(); }

  /// These three follow a truncation, a reset and a removal in the wrapped store.
  void note_truncation(PartitionId partition) { ++modify(partition).truncations; }
  void note_reset(PartitionId partition, std::optional<RelocationEntry> remaining);
  void note_removal(PartitionId partition);

 private:
  struct DeferredTrim {
    LogPosition after;
    PartitionId partition;
    Offset boundary;
  };

  Tracked& modify(PartitionId partition);

  const LayoutSpace& layout_;
  LogStore& inner_;
  StoreChanges& changes_;
  std::unordered_map<PartitionId, Tracked> tracked_;
  std::deque<DeferredTrim> deferred_trims_;
  std::atomic<std::uint64_t> version_{0};
  std::atomic<std::uint64_t> segment_truncations_{0};
};

}  // namespace braid::storage
