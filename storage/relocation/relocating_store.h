#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "storage/background_work.h"
#include "storage/log_store.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/recent_damage.h"
#include "storage/relocation/relocated_files.h"
#include "storage/relocation/relocation_catalog.h"
#include "storage/start_offset.h"

namespace braid::storage {

/// Wraps the store of either layout and serves the oldest records of a partition from relocated segments.
///
///     log start             boundary                  end
///         | relocated segments | the wrapped store's files |
///
/// To the wrapped store, moving the boundary is a trim. It is issued only after the catalog entry that lists the
/// segments has been fsynced, so a crash leaves every record in at least one of the two places.
///
/// The contract and the threads are those of LogStore. In addition, the state given to keep_state() is durable no later
/// than a trim or a compaction that follows it.
class RelocatingStore final : public LogStore, public BackgroundWork {
 public:
  /// Must be called before the store's threads start. The clock must outlive the result. Fails with corrupt if the
  /// catalog is damaged or missing, because the boundaries are then unknown.
  static Result<std::unique_ptr<RelocatingStore>> open(std::unique_ptr<LayoutSpace> space,
                                                       const protocol::Clock& clock);

  /// `observer` is called, on the reader's thread, for every read that starts at a corrupt batch. Set it before other
  /// threads read.
  void observe_corrupt_reads(std::function<void(PartitionId, Offset)> observer) { on_corrupt_ = std::move(observer); }

  // -- For the cleaner, on the lane. Changes fail as LogStore::trim does.

  LayoutSpace& layout() { return *layout_; }
  /// Any thread.
  RelocatedFiles& relocated_files() { return files_; }
  /// The partition's live records, oldest first.
  std::vector<Span> spans(PartitionId partition) const;
  /// The partition's current state, whether or not it has been recorded.
  RelocationEntry entry(PartitionId partition) const;
  /// Like trim(), for a caller that knows how many bytes it cuts off.
  Result<LogPosition> expire(PartitionId partition, const Cut& start);
  /// Supplies the dead bytes of the span that begins at the cut. Ignored if no span begins there any more.
  void measured(PartitionId partition, const Cut& cut);
  /// Records a changed copy of entry(), whose segments must be durable, and switches readers to it. A trim since the
  /// copy was made stays in effect. `dead_bytes` belongs to the new boundary.
  Result<LogPosition> commit(PartitionId partition, RelocationEntry changed, std::optional<std::int64_t> dead_bytes);

  /// The catalog must be durable before the first segment is written.
  Result<LogPosition> create_catalog() { return noted(catalog_.create()); }
  std::optional<PartitionId> catalog_partition() const { return catalog_.partition(); }
  /// True if most entries of the catalog have been superseded.
  bool catalog_is_bloated() const;
  /// Appends the partition's entry again if it is still needed, so that the catalog can be trimmed.
  Result<LogPosition> rewrite_entry(PartitionId partition);

  /// The partitions whose directories may hold unlisted files since the last call.
  std::set<PartitionKey> take_unswept();
  /// When the log is synced up to here, every change made and every record visible so far is durable.
  LogPosition changes_end() const;
  /// Counts the calls of trim() and remove().
  std::uint64_t deletions() const { return deletions_; }
  /// Counts the truncations and resets of the partition. What was derived from an earlier count must not be committed.
  std::uint32_t truncations(PartitionId partition) const;
  /// The offset after the last batch without a timestamp that was appended since the store was opened.
  Offset undated_end(PartitionId partition) const;

  // -- LogStore

  Result<LogPosition> remove(PartitionId partition) override;
  std::vector<PartitionId> partitions() const override;
  PartitionView view(PartitionId partition) const override;
  Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) override;
  Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) override;
  Result<LogPosition> trim(PartitionId partition, Offset start) override;
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) override;
  Result<ReadBatches> read(const ReadPlan& plan) override;
  ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget) override;
  std::optional<FilePosition> find_damage(PartitionId partition, Offset from) const override {
    return damage_.find(partition, from);
  }
  Offset find_time(PartitionId partition, std::int64_t timestamp) const override;
  std::unique_ptr<Chore> next_chore(protocol::Instant now) override;

  Result<Created> create(const PartitionSpec& spec) override;
  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const override {
    return inner_.find(topic, queue);
  }
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose) override;
  std::size_t entry_bytes(std::size_t batch_bytes) const override { return inner_.entry_bytes(batch_bytes); }
  std::int64_t file_bytes() const override { return inner_.file_bytes(); }
  Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) override;
  Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) override {
    return inner_.start_epoch(partition, epoch);
  }
  void keep_state(PartitionId partition, Offset as_of, ByteView state) override;
  Progress progress() const override { return inner_.progress(); }
  void request_sync() override { inner_.request_sync(); }
  BackgroundWork& background() override { return *this; }
  Result<Step> write_out(protocol::Instant now) override { return inner_.background().write_out(now); }
  std::optional<protocol::Instant> next_write_out() const override { return inner_.background().next_write_out(); }
  bool wants_write_out() const override { return inner_.background().wants_write_out(); }
  Result<void> finish(std::unique_ptr<Chore> chore) override { return inner_.background().finish(std::move(chore)); }
  ConcurrentWork* concurrent_work() override { return inner_.background().concurrent_work(); }

  /// Any thread. True if a reservation has failed with disk_full since the last call.
  bool take_disk_full() { return disk_full_.exchange(false); }

 private:
  /// Exists for the partitions that have been trimmed or have a catalog entry.
  struct Tracked {
    std::shared_ptr<const RelocationEntry> entry;  // shared with read plans
    StartOffset start;                             // of the entry
    std::int64_t segment_bytes = 0;
    Cut segments_cut;    // where live records begin in the segments
    Cut inner_cut;       // and in the wrapped store
    Offset inner_start;  // below inner_cut while a trim is deferred
    std::uint32_t truncations = 0;

    /// True while the entry, not the wrapped store, holds the log start.
    bool owns_start() const { return entry != nullptr && entry->boundary >= inner_start; }
  };
  struct DeferredTrim {
    LogPosition after;
    PartitionId partition;
    Offset boundary;
  };

  RelocatingStore(std::unique_ptr<LayoutSpace> space, const protocol::Clock& clock)
      : layout_(std::move(space)), inner_(layout_->store()), files_(layout_->file_system()), catalog_(inner_, clock) {}

  Result<void> restore(PartitionId partition, RelocationEntry recorded);
  const Tracked* find_tracked(PartitionId partition) const;
  Tracked& track(PartitionId partition);
  Result<LogPosition> record(PartitionId partition, RelocationEntry changed, std::optional<std::int64_t> dead_bytes);
  void install(PartitionId partition, RelocationEntry changed, LogPosition position,
               std::optional<std::int64_t> dead_bytes);
  Result<RelocationEntry> truncated_entry(PartitionId partition, Offset end);
  Result<LogPosition> restart_inner(PartitionId partition, RelocationEntry changed, Offset start, NextEpoch epoch);
  void track_anew(PartitionId partition);
  /// Makes the kept state durable before whatever is appended next, unless the durable one covers the batches below
  /// `removed_end`.
  Result<void> persist_state(PartitionId partition, Offset removed_end);
  void note_discarded_state(PartitionId partition);
  Result<LogPosition> noted(Result<LogPosition> position);
  Result<ReadBatches> read_relocated(const ReadPlan& plan);
  void retry_if_relocated(Result<ReadBatches>& result) const;
  void report_if_corrupt(const ReadPlan& plan, const Result<ReadBatches>& result);

  const std::unique_ptr<LayoutSpace> layout_;
  LogStore& inner_;

  // Any thread.
  RelocatedFiles files_;
  RecentDamage damage_;
  std::function<void(PartitionId, Offset)> on_corrupt_;
  std::atomic<std::uint64_t> catalog_version_{0};
  std::atomic<std::uint64_t> segment_truncations_{0};
  std::atomic<bool> disk_full_{false};

  // Owned by the lane.
  RelocationCatalog catalog_;
  std::unordered_map<PartitionId, Tracked> tracked_;
  std::unordered_map<PartitionId, Offset>
      durable_states_;  // a lower bound of its offset, once a state has been replaced
  std::unordered_map<PartitionId, Offset> undated_ends_;
  std::deque<DeferredTrim> deferred_trims_;
  std::set<PartitionKey> unswept_;
  std::map<PartitionKey, std::uint32_t> removed_generations_;  // of removed partitions that the catalog may still list
  std::set<PartitionId> unrecorded_;  // the catalog's last entry announces a truncation that then failed
  LogPosition changes_end_;
  std::uint64_t deletions_ = 0;
  mutable std::vector<EpochStart> viewed_epochs_;  // backs the result of view()
};

}  // namespace braid::storage
