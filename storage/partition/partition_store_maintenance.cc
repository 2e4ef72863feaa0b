// Opening, maintaining and closing a PartitionStore.
#include <algorithm>

#include "storage/errors.h"
#include "storage/files/store_lock.h"
#include "storage/partition/partition_directory.h"
#include "storage/partition/partition_store.h"
#include "storage/partition/partition_writer.h"

namespace braid::storage {

PartitionStore::PartitionStore(FileSystem& files, const PartitionOptions& options, std::unique_ptr<FileLock> lock)
    : options_(options),
      lock_(std::move(lock)),
      files_(files, options.clock),
      cache_(files_, options.open_files_max),
      pool_(options.io_threads),
      catalog_(files_, options.catalog_slack_bytes),
      space_reserve_(files_),
      budget_(files_, space_reserve_, options.buffer_bytes),
      catalog_writer_(files_, catalog_, pool_, budget_, options.separate_syncs_max),
      writer_(std::make_unique<PartitionWriter>(
          PartitionWriter::Parts{files_, options_, pool_, queue_, budget_, space_reserve_, catalog_writer_})),
      recent_(options.recent_bytes) {}

Result<std::unique_ptr<PartitionStore>> PartitionStore::open(FileSystem& files, const PartitionOptions& options,
                                                             PartitionReport& report) {
  TRY(std::unique_ptr<FileLock> lock, lock_store(files));
  std::unique_ptr<PartitionStore> store(new PartitionStore(files, options, std::move(lock)));
  const auto recover = [&] {
    return recover_partitions(store->cache_, store->catalog_, store->pool_, options, report);
  };
  auto outcome = recover();
  const auto recover_again = [&] -> Result<void> {
    report.errors.clear();
    outcome = recover();
    if (outcome.has_error()) return outcome.error();
    return protocol::ok();
  };
  if (is_disk_full(outcome)) TRY_DO(store->space_reserve_.release_until(recover_again));
  TRY(const auto recovered, std::move(outcome));
  for (const RecoveredPartition& partition : recovered) {
    store->add(partition.log);
    if (partition.changed) store->catalog_writer_.mark_changed(partition.log);
  }
  TRY_DO(store->space_reserve_.load());
  TRY_DO(store->budget_.measure());
  if (store->budget_.is_exhausted()) {  // deletions get the blocks of the text files
    for (const RecoveredPartition& partition : recovered) TRY_DO(remove_text_files(files, partition.log->directory()));
  }
  TRY_DO(store->writer_->start());
  TRY_DO(store->budget_.measure());
  store->recovery_read_bytes_ = store->files_.read_bytes();
  store->recovered_bytes_ = store->size_bytes();
  return store;
}

PartitionStore::~PartitionStore() = default;

Progress PartitionStore::progress() const { return writer_->progress(); }

void PartitionStore::request_sync() { writer_->request_sync(); }

Result<Step> PartitionStore::write_out(protocol::Instant now) { return writer_->write_out(now); }

std::optional<protocol::Instant> PartitionStore::next_write_out() const { return writer_->next_write_out(); }

bool PartitionStore::wants_write_out() const { return writer_->wants_write_out(); }

ConcurrentWork* PartitionStore::concurrent_work() { return writer_.get(); }

Result<void> PartitionStore::close() {
  request_sync();
  const Result<void> drained = writer_->drain();
  if (drained.has_error()) return progress().failed ? drained : protocol::ok();  // what is left was never acknowledged
  while (catalog_writer_.has_obsolete()) TRY_DO(catalog_writer_.delete_obsolete());
  const Result<void> closed = catalog_writer_.set_run_state(RunState::kClosed);
  return is_disk_full(closed) ? protocol::ok() : closed;  // the next open then recovers
}

std::int64_t PartitionStore::size_bytes() const {
  std::int64_t bytes = 0;
  for (const auto& [id, partition] : partitions_) bytes += partition.log->size_bytes;
  return bytes;
}

LogFootprint PartitionStore::footprint() const {
  return {.bytes = size_bytes(),
          .checkpoint = checkpointed_,
          .read_bytes = files_.read_bytes() - recovery_read_bytes_,
          .asked_bytes = served_bytes_,
          .fsyncs_us = files_.syncs_us()};
}

std::unique_ptr<Chore> PartitionStore::next_chore(protocol::Instant now) {
  if (task_running_ || progress().failed) return nullptr;
  std::unique_ptr<Chore> task = choose_task(now);
  task_running_ = task != nullptr;
  return task;
}

std::unique_ptr<StoreChore> PartitionStore::choose_task(protocol::Instant now) {
  if (auto task = checkpoint_task(now)) return task;
  // SpaceReserve takes a quarter of the size it is given.
  const std::int64_t used_bytes = 4 * options_.reserve_bytes_min + recovered_bytes_ + progress().written.value;
  if (auto task = space_reserve_.next_chore(std::min(used_bytes, 4 * budget_.headroom_bytes()), budget_.volume(), now))
    return task;
  if (now < space_check_at_ && (deletion_blocked_ || !catalog_writer_.has_obsolete())) return nullptr;
  space_check_at_ = now + kSpaceCheckInterval;
  auto task = std::make_unique<FunctionChore>([this] -> Result<void> {
    TRY_DO(catalog_writer_.delete_obsolete());
    return budget_.measure();
  });
  task->then([this](bool disk_full) { deletion_blocked_ = disk_full; });
  return task;
}

std::unique_ptr<StoreChore> PartitionStore::checkpoint_task(protocol::Instant now) {
  const LogPosition written = progress().written;
  const auto changed = static_cast<std::int64_t>(catalog_writer_.changed_count());
  if (changed == 0 || now < checkpoint_retry_at_ || budget_.is_exhausted()) return nullptr;
  if (!checkpoint_at_) checkpoint_at_ = now + kRecoveryPointInterval;
  // Only a segment that the catalog lists is known to be missing if it disappears.
  if (writer_->take_rolled()) checkpoint_at_ = std::min(*checkpoint_at_, now + kRollCheckpointDelay);
  const std::int64_t interval_bytes = std::max(kCheckpointIntervalBytes, changed * kCheckpointBytesPerPartition);
  if (now < *checkpoint_at_ && written.value - checkpointed_.value < interval_bytes) return nullptr;
  checkpoint_at_.reset();
  auto task = std::make_unique<FunctionChore>([this] { return catalog_writer_.checkpoint(); });
  task->then([this, written, now](bool disk_full) {
    if (disk_full) {
      checkpoint_retry_at_ = now + kRecoveryPointInterval;
    } else {
      checkpointed_ = written;
    }
  });
  return task;
}

Result<void> PartitionStore::finish(std::unique_ptr<Chore> chore) {
  task_running_ = false;
  const auto& task = static_cast<const StoreChore&>(*chore);
  if (task.outcome().has_error() && !task.found_disk_full()) {
    writer_->fail();
    return task.outcome();
  }
  task.settle();
  return protocol::ok();
}

}  // namespace braid::storage
