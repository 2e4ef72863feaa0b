#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "protocol/base/recycled_memory.h"
#include "protocol/base/result.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/read/entry_loader.h"
#include "storage/commitlog/read/sweep_plan.h"
#include "storage/commitlog/read/sweep_read_ahead.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/tail.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/open_files.h"
#include "storage/errors.h"
#include "storage/log_store.h"

namespace braid::storage {

using Extents = protocol::RecycledVector<Extent>;

/// What the lane knows of a read: a ReadPlan's source. Never changes once it is made.
struct PlannedRead {
  std::shared_ptr<const PartitionIdentity> identity;
  Offset files_end;  // units below it are in the queue's files
  Extents extents;   // of the units in memory behind that, or from the request on
};

/// Plans a read on the lane: from what of the partition's queue is in memory, up to what is written.
std::shared_ptr<const PlannedRead> plan_of(const ShardPartition& partition, const ReadRequest& request,
                                           LogPosition written);

/// Follows each read from its offset to the units of its ConsumeQueue, and from there to the entries in the tail or in
/// the log's files. It verifies all that was on a disk. plan_sweep() decides how the log is read. Any thread.
class LogReader {
 public:
  struct Options {
    LogGeometry geometry;
    std::uint32_t seed = 0;
    std::int64_t entry_bytes_max = 0;  // no entry of this store is larger
    LogPosition opened_at;             // the log's end then
  };
  /// All outlive it.
  LogReader(Options options, const Tail& tail, OpenFiles& log_files, ConsumeQueueFiles& queues)
      : options_(options),
        tail_(tail),
        log_files_(log_files),
        queues_(queues),
        read_ahead_(options.geometry, log_files) {}

  /// The bytes_max with which plan_of() should be called for this request.
  std::size_t lookup_bytes(const ReadRequest& request) const { return read_ahead_.lookup_bytes(request); }
  Result<ReadBatches> read(const ReadPlan& plan);
  /// Selects the entries of all plans first, then loads them in one pass over the log.
  ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget);
  /// The first entry that the plan reads, unless its place is lost.
  std::optional<FilePosition> locate(const ReadPlan& plan);
  /// Lane; may wait for the disk. The base offset of the batch that holds `within`.
  Result<Offset> batch_base(const ShardPartition& partition, Offset within);

  /// What was taken from the log's files, and what of it was asked for: entries between neighbours are not.
  struct FileBytes {
    std::uint64_t read = 0;
    std::uint64_t asked = 0;
  };
  FileBytes bytes_from_files() const {
    return {read_bytes_.load(std::memory_order_relaxed), asked_bytes_.load(std::memory_order_relaxed)};
  }

  /// Lane: whether queue_doubted was set anywhere since the last call.
  bool take_doubts() { return some_doubted_.load(std::memory_order_relaxed) && some_doubted_.exchange(false); }

 private:
  /// The entries to load for one plan.
  struct Selection {
    boost::system::error_code error = {};
    Offset from = {};
    Extents extents = {};   // at rising positions; more than the limits admit
    std::size_t count = 0;  // of those that are loaded
    bool limited = false;
    bool is_cut = false;  // by the end of the sweep

    std::span<const Extent> loaded() const { return std::span(extents).first(count); }
  };

  /// Any thread: this queue's files don't hold what they should.
  void doubt(const PartitionIdentity& identity) {
    identity.queue_doubted.store(true);
    some_doubted_.store(true);
  }
  /// A queue that was trimmed since the plan lost its files rightly.
  void doubt_unless_trimmed(const ReadPlan& plan, const PlannedRead& planned) {
    if (plan.request.from.value >= planned.identity->start.load()) doubt(*planned.identity);
  }
  /// What a read says that found no units there: a new queue will have them, if there was none yet.
  static StorageErrc answer_without_units(const PartitionIdentity& identity) {
    return identity.queue_rebuilt.load() ? StorageErrc::corrupt : StorageErrc::not_yet;
  }
  /// The plan from where a record with the time that is looked for may be. Times that can't be read say nothing.
  ReadPlan without_earlier(ReadPlan plan, const PlannedRead& planned);
  Selection look_up(const ReadPlan& plan);
  SweepPlan select(std::span<const ReadPlan> plans, ReadBudget budget, protocol::RecycledVector<Selection>& selections);
  Result<ReadBatches> finish(const ReadPlan& plan, const Selection& selection, const BatchCollector& collector,
                             ReadBatches found);
  /// Up to the first that exceeds lookup_bytes().
  Result<Extents> extents_of(const ReadPlan& plan, const PlannedRead& planned);
  /// The extents of units in the queue's files, from the request on; `complete` if they reach files_end.
  Result<Extents> extents_in_files(const ReadPlan& plan, const PlannedRead& planned, std::size_t bytes_max,
                                   bool& complete);
  /// An entry can lie there.
  bool is_possible(const Extent& entry) const;

  const Options options_;
  const Tail& tail_;
  OpenFiles& log_files_;
  ConsumeQueueFiles& queues_;
  std::atomic<bool> some_doubted_{false};
  std::atomic<std::uint64_t> read_bytes_{0};
  std::atomic<std::uint64_t> asked_bytes_{0};
  SweepReadAhead read_ahead_;
};

}  // namespace braid::storage
