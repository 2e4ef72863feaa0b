#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "storage/log_store.h"
#include "storage/relocation/durable_states.h"
#include "storage/relocation/relocated_reader.h"
#include "storage/relocation/relocation_catalog.h"
#include "storage/threads/background_work.h"

namespace braid::storage {

struct OpenReport;

/// Wraps the store of either layout and serves the oldest records of a partition from relocated segments.
///
///     log start             boundary                  end
///         | relocated segments | the wrapped store's files |
///
/// The contract and the threads are those of LogStore. In addition, the state given to keep_state() is durable no later
/// than a trim or a compaction that follows it.
class RelocatingStore final : public LogStore {
 public:
  /// Must be called before the store's threads start. The clock must outlive the result. Fails with corrupt, and
  /// deletes nothing, if the latest catalog entry of a partition may be lost. `recovery` is the report of the wrapped
  /// store's recovery. It receives the findings, the reason for that failure, and a rebuild of the catalog as lost
  /// data.
  static Result<std::unique_ptr<RelocatingStore>> open(std::unique_ptr<LayoutSpace> space, const protocol::Clock& clock,
                                                       OpenReport* recovery = nullptr);

  /// Any thread. Where the partition can be read again, after a recent read of a relocated segment has failed at
  /// `from`.
  std::optional<Offset> find_resume_offset(PartitionId partition, Offset from) const {
    return reader_.find_resume_offset(partition, from);
  }
  /// `observer` is called, on the reader's thread, for every read that starts at a corrupt batch. Set it before other
  /// threads read.
  void observe_corrupt_reads(RelocatedReader::Observer observer) { reader_.observe_corrupt_reads(std::move(observer)); }

  // -- For the cleaner, on the lane. Changes fail as LogStore::trim does.

  LayoutSpace& layout() { return *layout_; }
  /// Any thread.
  RelocatedFiles& relocated_files() { return files_; }
  const RelocationTable& table() const { return table_; }
  RelocationCatalog& catalog() { return catalog_; }
  StoreChanges& changes() { return changes_; }
  /// Like trim(), for a caller that knows how many bytes it cuts off.
  Result<LogPosition> expire(PartitionId partition, const Cut& start);
  void measured(PartitionId partition, const Cut& cut) { table_.measured(partition, cut); }
  /// For a span that the table has listed together with this entry. Null if the span is gone.
  std::unique_ptr<SpanIndex> index_of(PartitionId partition, const RelocationEntry& entry, const Span& span);
  /// Records a changed copy of the table's entry, whose segments must be durable, and switches readers to it. A trim
  /// since the copy was made stays in effect. `dead_bytes` belongs to the new boundary.
  Result<LogPosition> commit(PartitionId partition, RelocationEntry changed, std::optional<std::int64_t> dead_bytes);

  // -- LogStore

  Result<LogPosition> remove(PartitionId partition) override;
  std::vector<PartitionId> partitions() const override;
  PartitionView view(PartitionId partition) const override { return table_.view(partition); }
  Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) override;
  Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) override;
  Result<LogPosition> trim(PartitionId partition, Offset start) override;
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) override {
    return reader_.plan_read(partition, request);
  }
  std::optional<Placement> estimate_placement(PartitionId partition, Offset from) const override {
    return reader_.is_in_segments(partition, from) ? std::nullopt : inner_.estimate_placement(partition, from);
  }
  Result<ReadBatches> read(const ReadPlan& plan) override { return reader_.read(plan); }
  ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget) override;
  std::optional<FilePosition> find_damage(PartitionId partition, Offset from) const override {
    return reader_.find_damage(partition, from);
  }
  Offset find_time(PartitionId partition, std::int64_t timestamp) const override {
    return table_.find_time(partition, timestamp);
  }
  Result<Created> create(const PartitionSpec& spec) override { return catalog_.create_partition(spec); }
  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const override {
    return inner_.find(topic, queue);
  }
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose) override {
    return changes_.note_reservation(inner_.reserve(bytes, purpose));
  }
  std::size_t entry_bytes(std::size_t batch_bytes) const override { return inner_.entry_bytes(batch_bytes); }
  std::int64_t file_bytes() const override { return inner_.file_bytes(); }
  Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) override;
  Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) override {
    return inner_.start_epoch(partition, epoch);
  }
  void keep_state(PartitionId partition, Offset as_of, ByteView state) override {
    states_.keep(partition, as_of, state);
  }
  Progress progress() const override { return inner_.progress(); }
  void request_sync() override { inner_.request_sync(); }
  BackgroundWork& background() override { return background_; }

 private:
  /// The wrapped store's background work, preceded by the steps that the table and the catalog have deferred.
  class Background final : public BackgroundWork {
   public:
    Background(BackgroundWork& inner, RelocationTable& table, RelocationCatalog& catalog)
        : inner_(inner), table_(table), catalog_(catalog) {}
    std::unique_ptr<Chore> next_chore(protocol::Instant now) override;
    Result<Step> write_out(protocol::Instant now) override { return inner_.write_out(now); }
    std::optional<protocol::Instant> next_write_out() const override { return inner_.next_write_out(); }
    bool wants_write_out() const override { return inner_.wants_write_out(); }
    Result<void> finish(std::unique_ptr<Chore> chore) override { return inner_.finish(std::move(chore)); }
    ConcurrentWork* concurrent_work() override { return inner_.concurrent_work(); }

   private:
    BackgroundWork& inner_;
    RelocationTable& table_;
    RelocationCatalog& catalog_;
  };

  RelocatingStore(std::unique_ptr<LayoutSpace> space, const protocol::Clock& clock)
      : layout_(std::move(space)), catalog_(inner_, table_, changes_, clock) {}

  /// Describes the records from `from` on, before they are dropped.
  TopicDrop drop_of(PartitionId partition, Offset from) const;
  Result<void> load_catalog(OpenReport& recovery);
  Result<RelocationEntry> truncated_entry(PartitionId partition, Offset end);

  const std::unique_ptr<LayoutSpace> layout_;
  LogStore& inner_ = layout_->store();
  RelocatedFiles files_{layout_->file_system()};
  StoreChanges changes_{inner_};
  RelocationTable table_{*layout_, changes_};
  RelocationCatalog catalog_;
  DurableStates states_{*layout_, table_, changes_};
  RelocatedReader reader_{*layout_, table_, files_};
  Background background_{inner_.background(), table_, catalog_};
};

}  // namespace braid::storage
