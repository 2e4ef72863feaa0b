#include "storage/commitlog/maintenance/queue_write_out.h"

#include <algorithm>
#include <utility>

#include "storage/batches/gap_batch.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/io_scheduler.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

constexpr std::int64_t kFullQueueUnits = kQueueFileBacklogBytes / std::int64_t{kQueueUnitBytes};
constexpr std::int64_t kRoundUnits = kQueueRoundFileBytes / std::int64_t{kQueueUnitBytes};

std::int64_t unwritten_units(const ConsumeQueue& queue) { return queue.end().value - queue.written_end().value; }

bool is_compact(const ShardPartition& partition) {
  return partition.identity->queue_format.load() == QueueFormat::kCompact;
}

/// The first write to a compact queue discards what the file holds, so the log start must be durable before it.
bool awaits_log_start(const ShardPartition& partition, LogPosition synced) {
  return is_compact(partition) && partition.queue.written_end() == partition.queue.begin() &&
         partition.start.shown(synced) != partition.start.decided();
}

/// Its file would consist mostly of filler, or of the units of relocated records.
bool wastes_file_space(const ShardPartition& partition) {
  return partition.identity->is_relocated && !is_compact(partition) &&
         is_mostly_unused(partition.queue.begin().value, partition.queue.end().value);
}

}  // namespace

bool is_mostly_gaps(const ConsumeQueue& queue) {
  constexpr std::int64_t kGapUnitsPerRunMin = 512;
  const std::int64_t units_min = kGapUnitsPerRunMin * queue.run_count();
  if (unwritten_units(queue) <= units_min) return false;
  std::int64_t units = 0;
  for (std::uint32_t index = 0; index < queue.run_count(); ++index) {
    const ConsumeQueue::Found found = queue.run(index);
    if (found.run.size_bytes == entry_size(sizeof(GapBatch))) units += found.end.value - found.run.first.value;
  }
  return units > units_min;
}

QueueWriteOut::QueueWriteOut(OpenShard& shard) : shard_(shard), full_bytes_(shard.options.queue_memory_bytes) {
  for (const auto& [id, partition] : shard.state.partitions()) {
    if (is_full(partition)) full_.insert(id);
    waiting_.bytes += partition.queue.waiting_bytes();
    waiting_.count += partition.queue.run_count() > 0 ? 1U : 0U;
  }
}

bool QueueWriteOut::is_full(const ShardPartition& partition) const {
  const ConsumeQueue& queue = partition.queue;
  if (queue.waiting_bytes() > full_bytes_) return true;
  // A range of lost offsets can have any length and is no reason to write.
  return !is_compact(partition) && unwritten_units(queue) > kFullQueueUnits && queue.run(0).run.size_bytes > 0;
}

void QueueWriteOut::grown(const ShardPartition& partition, std::size_t from_bytes, std::int64_t units) {
  const ConsumeQueue& queue = partition.queue;
  if (is_compact(partition)) units = 0;  // its entries take less space in the files than in memory
  const bool filled_memory =
      from_bytes <= shard_.options.queue_memory_bytes && queue.waiting_bytes() > shard_.options.queue_memory_bytes;
  const bool filled_file =
      unwritten_units(queue) - units <= kFullQueueUnits && unwritten_units(queue) > kFullQueueUnits;
  if (filled_memory || filled_file) full_.insert(partition.id);
  gathered_bytes_ += queue.waiting_bytes() - from_bytes;
  gathered_units_ += units;
  waiting_.bytes += queue.waiting_bytes() - from_bytes;
  waiting_.count += from_bytes == 0 ? 1 : 0;
}

void QueueWriteOut::begin_round_if_due() {
  if (!round_.empty() || (gathered_bytes_ < shard_.options.queue_round_bytes && gathered_units_ < kRoundUnits)) return;
  is_behind_ = gathered_bytes_ >= 2 * shard_.options.queue_round_bytes || gathered_units_ >= 2 * kRoundUnits;
  add_longer_queues();
  round_.assign(full_.begin(), full_.end());
  full_.clear();
  // Before the write-out, so that a queue that is still busy keeps its memory.
  for (const PartitionId id : round_)
    if (ShardPartition* const partition = shard_.state.partition(id)) partition->queue.release();
  gathered_bytes_ = 0;
  gathered_units_ = 0;
  defer_mostly_unused();
}

// Partitions take turns, so that each write is about twice as long as the average queue, and the rounds are even.
void QueueWriteOut::add_longer_queues() {
  full_bytes_ = shard_.options.queue_memory_bytes;
  const std::size_t bytes_max = kQueueMemoryPerTailByte * static_cast<std::size_t>(shard_.options.tail_bytes);
  if (waiting_.bytes <= bytes_max) return;
  full_bytes_ = std::min(full_bytes_, bytes_max / std::max<std::size_t>(waiting_.count, 1));
  const auto& partitions = shard_.state.partitions();
  std::size_t left_bytes = waiting_.bytes;
  auto next = partitions.lower_bound(next_shortened_);
  for (std::size_t visited = 0; visited < partitions.size() && left_bytes > bytes_max; ++visited, ++next) {
    if (next == partitions.end()) next = partitions.begin();
    next_shortened_ = PartitionId{next->first.value + 1};
    if (!is_full(next->second)) continue;
    full_.insert(next->first);
    left_bytes -= std::min(left_bytes, next->second.queue.waiting_bytes());
  }
}

void QueueWriteOut::defer_mostly_unused() {
  std::vector<PartitionId> deferred;
  std::size_t deferred_bytes = 0;
  for (const PartitionId id : round_) {
    const ShardPartition* const partition = shard_.state.partition(id);
    if (partition == nullptr || !is_full(*partition) || !wastes_file_space(*partition)) continue;
    deferred.push_back(id);
    deferred_bytes += partition->queue.waiting_bytes();
  }
  exceeds_deferral_ = deferred_bytes > kDeferredQueueRoundsMax * shard_.options.queue_round_bytes;
  if (exceeds_deferral_) return;
  std::erase_if(round_, [&](PartitionId id) { return std::ranges::binary_search(deferred, id); });
  full_.insert(deferred.begin(), deferred.end());
}

std::unique_ptr<StoreChore> QueueWriteOut::next_chore() {
  if (is_closed_) return nullptr;
  begin_round_if_due();
  std::vector<Item> items;
  const LogPosition synced = shard_.progress.synced();
  std::int64_t units_left = kRoundUnits;
  while (!round_.empty() && items.size() < kQueuesWrittenAtOnceMax && units_left > 0) {
    const PartitionId id = round_.back();
    round_.pop_back();
    ShardPartition* const partition = shard_.state.partition(id);
    if (partition == nullptr || partition->identity->name.empty() || partition->queue.is_taken() ||
        !is_full(*partition))
      continue;
    Item item{.partition = id, .identity = {}, .begin = {}, .units = {}};
    const std::int64_t units_max = is_compact(*partition) ? kCompactWriteOffsetsMax : units_left;
    const bool is_wasteful = wastes_file_space(*partition);  // it may have become so since the round began
    if ((is_wasteful && !exceeds_deferral_) || is_mostly_gaps(partition->queue) ||
        awaits_log_start(*partition, synced) || !partition->queue.take(synced, item.units, units_max)) {
      full_.insert(id);  // for a later round
      continue;
    }
    const std::int64_t units = item.units.end.value - item.units.first.value;
    units_left -= is_compact(*partition) ? 2 * std::ssize(item.units.runs) : units;  // an entry is less than two units
    item.is_partial = units == units_max || std::ssize(item.units.runs) == kQueueWriteUnitsMax;
    item.units.omits_filler = is_wasteful;
    item.identity = partition->identity;
    item.begin = partition->start.shown(synced);
    items.push_back(std::move(item));
  }
  if (items.empty()) return nullptr;
  is_closed_ = is_closing_;
  const auto taken = std::make_shared<const std::vector<Item>>(std::move(items));
  auto chore = std::make_unique<FunctionChore>([this, taken, is_behind = is_behind_] {
    if (!is_behind) return write(*taken);
    const UnpacedIo unpaced("producers wait for ConsumeQueue writes that have fallen far behind");
    return write(*taken);
  });
  chore->then([this, taken](bool disk_full) { finish(*taken, disk_full); });
  return chore;
}

Result<void> QueueWriteOut::write(const std::vector<Item>& items) const {
  for (const Item& item : items) {
    const QueueName name = item.identity->queue_name();
    TRY_DO(shard_.queues.write(name, item.units));
    // Below the first file's end there is none to remove.
    if (item.begin.value >= kQueueFileUnits) TRY_DO(shard_.queues.trim(name, item.begin));
    if (item.units.omits_filler) TRY_DO(shard_.queues.punch_below(name, item.begin));
  }
  return shard_.queues.sync();
}

void QueueWriteOut::finish(const std::vector<Item>& items, bool disk_full) {
  for (const Item& item : items) {
    ShardPartition* const partition = shard_.state.partition(item.partition);
    if (partition == nullptr) continue;
    if (disk_full) {
      partition->queue.give_back();
    } else {
      const std::size_t before_bytes = partition->queue.waiting_bytes();
      partition->queue.written();
      waiting_.bytes -= std::min(waiting_.bytes, before_bytes - partition->queue.waiting_bytes());
      if (partition->queue.run_count() == 0 && waiting_.count > 0) --waiting_.count;
    }
    if (is_full(*partition) && (disk_full || item.is_partial)) {
      round_.push_back(item.partition);
    } else {
      full_.insert(item.partition);  // if it stays idle, the next round frees its memory
    }
  }
}

}  // namespace braid::storage
