#include "storage/commitlog/maintenance/queue_copies.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/commitlog/maintenance/queue_write_out.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/io_scheduler.h"
#include "storage/limits.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

/// What a copy of the queue holds: its first units, up to the end of their file or the first lost record. It is empty
/// if the file would consist mostly of filler or gaps.
QueueWrite copied_units(const ConsumeQueue& queue) {
  QueueWrite units{.first = queue.begin(), .end = queue.begin(), .runs = {}};
  if (is_mostly_gaps(queue)) return units;
  const Offset file_end{(queue.begin().value / kQueueFileUnits + 1) * kQueueFileUnits};
  const auto runs_max = std::min<std::uint32_t>(queue.run_count(), kQueueWriteUnitsMax);
  for (std::uint32_t index = 0; index < runs_max && units.end < file_end; ++index) {
    const ConsumeQueue::Found found = queue.run(index);
    if (found.run.size_bytes == 0) break;
    units.runs.push_back(found.run);
    units.end = std::min(found.end, file_end);
  }
  if (is_mostly_unused(units.first.value, units.end.value)) units.runs.clear();
  return units;
}

bool has_space_for_copies(const DiskSpace& space, std::size_t partition_count) {
  return !is_short_of_inodes(space, partition_count) &&
         space.available_bytes >= std::min(space.total_bytes / 4, kQueueCopyFreeBytesMax);
}

/// The store's file system logs failed changes with their path, and nothing depends on a copy.
void tolerate_copy_failure(const Result<void>& /*outcome*/) {}

}  // namespace

QueueCopies::QueueCopies(OpenShard& shard) : shard_(shard) {
  const auto& partitions = shard.state.partitions();
  if (shard.options.queue_copy_files_max > 0 && !partitions.empty())
    survey_end_ = PartitionId{partitions.rbegin()->first.value + 1};
}

void QueueCopies::invalidate() {
  for (auto& [id, copy] : copies_) copy.stored.reset();
  is_changed_ = true;
}

QueueCopies::Copy& QueueCopies::charge(const ShardPartition& partition) {
  const auto [copy, is_new] = copies_.try_emplace(partition.id, Copy{partition.identity});
  if (is_new) ++topics_[partition.identity->topic];
  return copy->second;
}

void QueueCopies::refund(PartitionId partition) {
  const auto topic = topics_.find(copies_.extract(partition).mapped().identity->topic);
  if (--topic->second == 0) topics_.erase(topic);
}

/// Other tasks delete the directory of a removed partition, and a write-out turns a copy into an ordinary file.
void QueueCopies::refund_gone() {
  for (auto next = copies_.begin(); next != copies_.end();) {
    const PartitionId id = (next++)->first;
    const ShardPartition* const partition = shard_.state.partition(id);
    if (partition == nullptr || partition->queue.uses_files()) refund(id);
  }
}

// Until the log is synced, a power loss could undo a truncation, and recovery would need the files that it emptied.
std::unique_ptr<StoreChore> QueueCopies::next_chore(protocol::Instant now) {
  if (shard_.options.queue_copy_files_max == 0) return nullptr;
  if (std::exchange(is_changed_, false)) {
    needs_pass_ = true;
    due_at_ = now + kQueueCopyIdleTime;
  }
  if (now < due_at_ || !is_log_synced()) return nullptr;
  if (!pass_next_) {
    if (!std::exchange(needs_pass_, false)) return nullptr;
    refund_gone();
    pass_next_ = PartitionId{};
  }
  if (auto survey = survey_chore()) return survey;
  return pass_chore(now);
}

void QueueCopies::close() {
  const UnpacedIo unpaced("no client is left, and the stop should not wait for the write-back of each copy");
  is_changed_ = lacks_space_ = false;
  needs_pass_ = true;
  pass_next_.reset();
  due_at_ = {};
  while (const std::unique_ptr<StoreChore> chore = lacks_space_ ? nullptr : next_chore({})) {
    chore->run();
    chore->settle();
  }
}

/// Charges the directories that earlier runs have left. It pauses while the budget is spent, since none is added then.
std::unique_ptr<StoreChore> QueueCopies::survey_chore() {
  if (survey_next_ >= survey_end_ || !has_budget()) return nullptr;
  using Found = std::pair<PartitionId, std::shared_ptr<const PartitionIdentity>>;
  const auto found = std::make_shared<std::vector<Found>>();
  const auto& partitions = shard_.state.partitions();
  auto next = partitions.lower_bound(survey_next_);
  for (std::size_t left = kQueuesCheckedAtOnceMax; left > 0 && next != partitions.end(); --left, ++next) {
    const ShardPartition& partition = next->second;
    if (is_of_user(partition) && !partition.queue.uses_files() && partition.queue.end().value > 0)
      found->emplace_back(partition.id, partition.identity);
  }
  survey_next_ = next == partitions.end() ? survey_end_ : next->first;
  auto chore = std::make_unique<FunctionChore>([&queues = shard_.queues, found] {
    std::erase_if(*found, [&](const Found& each) { return queues.lacks_directory(each.second->queue_name()); });
    return protocol::ok();
  });
  chore->then([this, found](bool /*disk_full*/) {
    for (const Found& each : *found)
      if (const ShardPartition* const partition = shard_.state.partition(each.first)) charge(*partition);
  });
  return chore;
}

/// The next partition of the pass, or null at its end. Once the budget is spent, it visits only those that have a copy.
const ShardPartition* QueueCopies::advance() {
  const auto& partitions = shard_.state.partitions();
  auto next = partitions.lower_bound(*pass_next_);
  if (!has_budget()) {
    const auto copy = copies_.lower_bound(*pass_next_);
    next = copy == copies_.end() ? partitions.end() : partitions.lower_bound(copy->first);
  }
  pass_next_ = next == partitions.end() ? std::nullopt : std::optional(PartitionId{next->first.value + 1});
  return pass_next_ ? &next->second : nullptr;
}

std::optional<QueueCopies::Update> QueueCopies::plan_update(const ShardPartition& partition) {
  const ConsumeQueue& queue = partition.queue;
  if (queue.uses_files() || !is_of_user(partition)) return std::nullopt;
  const PartitionIdentity& identity = *partition.identity;
  const Version version{identity.generation.load(), identity.queue_format.load(), queue.begin(), queue.end()};
  const auto known = copies_.find(partition.id);
  const bool is_new = known == copies_.end();
  if (!is_new && known->second.stored == version) return std::nullopt;
  const std::size_t new_files = topics_.contains(identity.topic) ? 1 : 2;
  if (is_new && used_files() + new_files > shard_.options.queue_copy_files_max) return std::nullopt;
  Update update{partition.id, partition.identity, version, copied_units(queue)};
  const bool is_empty = update.units.runs.empty();
  if (is_empty && is_new) return std::nullopt;
  std::optional<QueueFormat> written = charge(partition).written;
  // Any other file may be an earlier write-out. Deleting a long one would make the next write-out refill it.
  if (!written && !is_mostly_unused(version.begin.value, version.begin.value)) written = version.format;
  if (is_empty && !written) return std::nullopt;
  if (is_empty || written != version.format) update.obsolete = written;
  return update;
}

std::unique_ptr<StoreChore> QueueCopies::pass_chore(protocol::Instant now) {
  const auto step = std::make_shared<Step>();
  std::int64_t units = 0;
  for (std::size_t left = kQueuesCheckedAtOnceMax;
       left > 0 && step->updates.size() < kQueuesCopiedAtOnceMax && units < kQueueWriteUnitsMax; --left) {
    const ShardPartition* const partition = advance();
    if (partition == nullptr) break;
    std::optional<Update> update = plan_update(*partition);
    if (!update) continue;
    units += update->units.end.value - update->units.first.value;
    step->updates.push_back(*std::move(update));
  }
  auto chore = std::make_unique<FunctionChore>([this, step, partition_count = shard_.state.partitions().size()] {
    run(*step, partition_count);
    return protocol::ok();
  });
  // A failed update is repeated after the next change. A lack of space is polled, which writes nothing.
  chore->then([this, step, now](bool /*disk_full*/) {
    for (const Update& update : step->updates) {
      Copy& copy = copies_.at(update.partition);
      copy.stored = update.is_done ? std::optional(update.version) : std::nullopt;
      if (update.is_done)
        copy.written = update.units.runs.empty() ? std::nullopt : std::optional(update.version.format);
    }
    lacks_space_ = step->lacks_space;
    if (!lacks_space_) return;
    pass_next_.reset();
    needs_pass_ = true;
    due_at_ = now + kQueueCopySpacePollTime;
  });
  return chore;
}

void QueueCopies::run(Step& step, std::size_t partition_count) const {
  if (step.updates.empty()) return;
  const Result<DiskSpace> space = shard_.files.space();
  step.lacks_space = space.has_error() || !has_space_for_copies(*space, partition_count);
  if (step.lacks_space) return;
  for (Update& update : step.updates) {
    const Result<void> applied = apply(update);
    update.is_done = applied.has_value();
    tolerate_copy_failure(applied);
  }
}

Result<void> QueueCopies::apply(const Update& update) const {
  const QueueName name = update.identity->queue_name(update.version.format);
  if (update.obsolete) {
    const QueueName obsolete = update.identity->queue_name(*update.obsolete);
    // The directory of the current format stays, because the survey of a later run counts directories.
    TRY_DO(obsolete.format == name.format ? shard_.queues.clear_copy(obsolete) : shard_.queues.remove_copy(obsolete));
  }
  return update.units.runs.empty() ? protocol::ok() : shard_.queues.write_copy(name, update.units);
}

std::unique_ptr<StoreChore> QueueCopies::release_chore() {
  if (!is_log_synced()) return nullptr;
  refund_gone();
  if (copies_.empty()) return survey_chore();
  std::vector<std::shared_ptr<const PartitionIdentity>> released;
  while (!copies_.empty() && released.size() < kQueuesRemovedAtOnceMax) {
    released.push_back(copies_.begin()->second.identity);
    refund(copies_.begin()->first);
  }
  is_changed_ = true;
  return std::make_unique<FreeSpace>([&queues = shard_.queues, identities = std::move(released)] {
    for (const auto& identity : identities) tolerate_copy_failure(queues.remove_copy(identity->queue_name()));
    return protocol::ok();
  });
}

}  // namespace braid::storage
