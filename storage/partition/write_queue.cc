#include "storage/partition/write_queue.h"

#include <utility>

#include "storage/partition/limits.h"

namespace braid::storage {

/// Whatever follows a change of the same directory goes into the next group, which preserves their order.
WriteGroup& WriteQueue::group_for(const PartitionLog& log) {
  if (groups_.empty() || is_group_ended_ || changed_.contains(log.directory())) {
    is_group_ended_ = false;
    groups_.emplace_back().end = end_;
    if (!changed_.empty()) changed_.clear();
  }
  return groups_.back();
}

PartitionWrite& WriteQueue::write_for(const std::shared_ptr<PartitionLog>& log, Slot& slot) {
  std::vector<PartitionWrite>& writes = group_for(*log).writes;
  if (slot.index >= writes.size() || writes[slot.index].log != log) {
    slot.index = writes.size();
    writes.emplace_back().log = log;
  }
  return writes[slot.index];
}

LogPosition WriteQueue::advance(std::size_t batch_bytes) {
  end_.value += static_cast<std::int64_t>(batch_bytes + kBufferedEntryBytes);
  groups_.back().end = end_;
  return end_;
}

LogPosition WriteQueue::append(const std::shared_ptr<PartitionLog>& log, Slot& slot, ByteView stamped,
                               const Batch& batch) {
  const std::lock_guard lock(mutex_);
  PartitionWrite& write = write_for(log, slot);
  write.batches.push_back(stamped);
  write.policy = batch.segments;
  write.now = batch.now;
  WriteGroup& group = groups_.back();
  (batch.durability == Durability::kSynced ? group.has_sync_writes : group.has_async_writes) = true;
  if (batch.durability == Durability::kSynced) ++durable_batches_;
  return advance(stamped.size());
}

LogPosition WriteQueue::change(PartitionChange operation) {
  const std::lock_guard lock(mutex_);
  WriteGroup& group = group_for(*operation.log);
  changed_.insert(operation.log->directory());
  group.changes.push_back(std::move(operation));
  return advance(0);
}

void WriteQueue::keep(const std::shared_ptr<PartitionLog>& log, Slot& slot, KeptState kept) {
  const std::lock_guard lock(mutex_);
  write_for(log, slot).kept = std::move(kept);
}

void WriteQueue::end_group() {
  const std::lock_guard lock(mutex_);
  is_group_ended_ = true;
}

bool WriteQueue::empty() const {
  const std::lock_guard lock(mutex_);
  return groups_.empty();
}

LogPosition WriteQueue::end() const {
  const std::lock_guard lock(mutex_);
  return end_;
}

std::int64_t WriteQueue::durable_batches() const {
  const std::lock_guard lock(mutex_);
  return durable_batches_;
}

std::list<WriteGroup> WriteQueue::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(groups_, {});
}

}  // namespace braid::storage
