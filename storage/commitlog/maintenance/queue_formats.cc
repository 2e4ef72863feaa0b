#include "storage/commitlog/maintenance/queue_formats.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/limits.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

/// With steps of 16 MiB, an automatic conversion reads 64 MiB per second.
constexpr std::chrono::milliseconds kAutomaticQueueStepInterval{250};

/// The files that a partition does not use.
struct UnusedFormat {
  explicit UnusedFormat(const ShardPartition& of)
      : partition(of.id), identity(of.identity), format(other_format(of.identity->queue_format.load())) {}

  PartitionId partition;
  std::shared_ptr<const PartitionIdentity> identity;
  QueueFormat format;
};

}  // namespace

void QueueFormats::configure(const QueueSettings& settings) {
  if (settings_ == settings) return;
  const std::optional<QueueSettings> before = std::exchange(settings_, settings);
  for (const auto& [id, partition] : source_.state.partitions()) {
    const PartitionIdentity& identity = *partition.identity;
    if (identity.name.empty()) continue;
    if (!before && partition.queue.end().value > 0) unchecked_.push_back(id);
    const QueueSetting setting = settings.of(identity.topic);
    if (!before || before->of(identity.topic) != setting) apply_setting(id, partition, setting);
  }
  has_new_pending_ = true;
}

void QueueFormats::configure_topic(const TopicId& topic, std::int32_t partition_count,
                                   std::optional<QueueSetting> setting) {
  if (!settings_) return;
  const QueueSetting wanted = setting.value_or(settings_->others);
  if (wanted == settings_->of(topic)) return;
  if (wanted == settings_->others) {
    settings_->topics.erase(topic);
  } else {
    settings_->topics[topic] = wanted;
  }
  for (std::int32_t index = 0; index < partition_count; ++index) {
    const std::optional<PartitionId> id = source_.state.find(topic, QueueId{index});
    const ShardPartition* const partition = id ? source_.state.partition(*id) : nullptr;
    if (partition != nullptr && !partition->identity->name.empty()) apply_setting(*id, *partition, wanted);
  }
  has_new_pending_ = true;
}

void QueueFormats::apply_setting(PartitionId id, const ShardPartition& partition, QueueSetting setting) {
  if (is_automatic(setting)) review_.note_change(partition);
  if (is_automatic(setting) || partition.identity->queue_format.load() == initial_queue_format(setting)) {
    cancel(id);
  } else {
    pending_.insert(id);
    automatic_.erase(id);
  }
}

void QueueFormats::inherit(const QueueFormats& source, const TopicId& topic, QueueId queue) {
  const std::optional<PartitionId> original = source.source_.state.find(topic, queue);
  const std::optional<PartitionId> copy = source_.state.find(topic, queue);
  if (!original || !copy || (settings_ && settings_->of(topic) != QueueSetting::kAuto)) return;
  const QueueFormat format = source.source_.state.partition(*original)->identity->queue_format.load();
  source_.state.partition(*copy)->identity->queue_format.store(format);
}

void QueueFormats::created(PartitionId partition) {
  PartitionIdentity& made = *source_.state.partition(partition)->identity;
  if (settings_) made.queue_format.store(initial_queue_format(settings_->of(made.topic)));
}

bool QueueFormats::step() {
  if (!std::exchange(has_new_pending_, false) || (pending_.empty() && !rebuild_)) return false;
  std::erase_if(pending_, [&](PartitionId id) {
    const ShardPartition* const partition = source_.state.partition(id);
    if (partition == nullptr) {
      automatic_.erase(id);
      return true;
    }
    if (partition->queue.written_end() > partition->queue.begin()) return false;
    switch_format(*partition);
    return true;
  });
  if (rebuild_) rebuild_->drop_if([&](PartitionId id) { return !pending_.contains(id) || retired_.contains(id); });
  return true;
}

void QueueFormats::checkpoint_stored() { older_slot_ = std::exchange(newer_slot_, checkpoints_begun_); }

std::unique_ptr<StoreChore> QueueFormats::removal_chore() {
  if (retired_.empty() || needs_checkpoint()) return nullptr;
  std::vector<std::pair<UnusedFormat, Offset>> due;
  while (!retired_.empty() && due.size() < kQueuesRemovedAtOnceMax) {
    if (const ShardPartition* const partition = source_.state.partition(retired_.extract(retired_.begin()).value()))
      due.emplace_back(UnusedFormat(*partition), partition->start.shown(progress_.synced()));
  }
  return std::make_unique<FreeSpace>([&queues = queues_, removals = std::move(due)] -> Result<void> {
    for (const auto& [unused, log_start] : removals) {
      TRY_DO(queues.remove_format(unused.identity->queue_name(unused.format)));
      // The log start may have passed some of the new files while they were built.
      TRY_DO(queues.trim(unused.identity->queue_name(), log_start));
    }
    return protocol::ok();
  });
}

std::unique_ptr<StoreChore> QueueFormats::next_chore(protocol::Instant now) {
  if (is_closing_ || !settings_) return nullptr;
  if (!unchecked_.empty()) return leftover_chore();
  if (review_.step(*settings_, now)) return admission_chore();
  return rebuild_ || begin_pass() ? pass_chore(now) : nullptr;
}

/// Measures the free space, which may wait for the disk, and then starts the automatic conversions that fit.
std::unique_ptr<StoreChore> QueueFormats::admission_chore() {
  const std::size_t partitions = source_.state.partitions().size();
  const auto free_bytes = std::make_shared<std::int64_t>(0);
  auto chore = std::make_unique<FunctionChore>([&files = source_.files, free_bytes, partitions] {
    if (const Result<DiskSpace> space = files.space(); space.has_value() && !is_short_of_inodes(*space, partitions))
      *free_bytes = static_cast<std::int64_t>(std::min<std::uint64_t>(space->available_bytes, INT64_MAX));
    return protocol::ok();
  });
  chore->then([this, free_bytes](bool /*disk_full*/) {
    for (const PartitionId id : review_.admit(*settings_, pending_, *free_bytes)) {
      pending_.insert(id);
      automatic_.insert(id);
    }
    has_new_pending_ = true;
  });
  return chore;
}

bool QueueFormats::begin_pass() {
  if (pending_.empty() || !retired_.empty()) return false;
  has_new_pending_ = true;  // some may have been emptied or removed
  step();
  if (pending_.empty()) return false;
  std::vector<QueueRebuild::Queue> queues;
  queues.reserve(pending_.size());
  for (const PartitionId id : pending_) queues.push_back({id, UnusedFormat(*source_.state.partition(id)).format});
  rebuild_ = std::make_shared<QueueRebuild>(source_, queues, progress_.synced());
  next_step_ = {};
  return true;
}

std::unique_ptr<StoreChore> QueueFormats::pass_chore(protocol::Instant now) {
  const bool is_automatic_pass = automatic_.size() == pending_.size();
  // The pass also keeps ahead of the log's growth, or it could never catch up.
  if (is_automatic_pass && !pending_.empty() && now < next_step_ && progress_.synced() < next_step_position_)
    return nullptr;
  next_step_ = now + kAutomaticQueueStepInterval;
  next_step_position_ = LogPosition{progress_.synced().value + source_.step_bytes / 2};
  rebuild_->drop_stale();  // they stay pending for the next pass
  rebuild_->catch_up(progress_.synced());
  remaining_bytes_ = rebuild_->remaining_bytes();
  auto chore = std::make_unique<FunctionChore>([&files = queues_, rebuild = rebuild_, is_automatic_pass] {
    const Result<void> stepped = rebuild->step(files);
    return is_automatic_pass && is_disk_full(stepped) ? rebuild->discard(files) : stepped;
  });
  chore->then([this, now](bool disk_full) {
    if (rebuild_->is_discarded()) return abandon_pass(now);
    if (!disk_full && rebuild_->done()) finish_pass();
  });
  return chore;
}

void QueueFormats::abandon_pass(protocol::Instant now) {
  while (!automatic_.empty()) {
    const PartitionId id = *automatic_.begin();
    cancel(id);
    if (const ShardPartition* const partition = source_.state.partition(id)) review_.note_change(*partition);
  }
  review_.back_off(now);
  rebuild_.reset();
  remaining_bytes_ = 0;
}

/// No other task has written to the old files since catch_up(), so the new ones hold the same offsets.
void QueueFormats::finish_pass() {
  rebuild_->drop_stale();
  for (const PartitionId id : rebuild_->partitions())
    if (!retired_.contains(id) && pending_.erase(id) > 0) switch_format(*source_.state.partition(id));
  rebuild_.reset();
  remaining_bytes_ = 0;
}

void QueueFormats::switch_format(const ShardPartition& partition) {
  partition.identity->queue_format.store(UnusedFormat(partition).format);
  partition.identity->queue_rebuilt.store(false);
  // No setting records an automatic choice, so the checkpoints that retire() asks for must do it.
  const bool was_automatic = automatic_.erase(partition.id) > 0;
  automatic_count_ += was_automatic ? 1 : 0;
  if (was_automatic || partition.queue.written_end().value > 0 || retired_.contains(partition.id)) retire(partition.id);
}

void QueueFormats::cancel(PartitionId partition) {
  automatic_.erase(partition);
  if (pending_.erase(partition) > 0) retire(partition);  // the conversion may have written files
}

void QueueFormats::retire(PartitionId partition) {
  retired_.insert(partition);
  last_retired_at_ = checkpoints_begun_;
}

std::unique_ptr<StoreChore> QueueFormats::leftover_chore() {
  const auto found = std::make_shared<std::vector<UnusedFormat>>();
  for (; !unchecked_.empty() && found->size() < kQueuesCheckedAtOnceMax; unchecked_.pop_back())
    if (const ShardPartition* const partition = source_.state.partition(unchecked_.back()))
      found->emplace_back(*partition);
  auto chore = std::make_unique<FunctionChore>([&queues = queues_, found] {
    std::erase_if(*found,
                  [&](const UnusedFormat& each) { return !queues.has_format(each.identity->queue_name(each.format)); });
    return protocol::ok();
  });
  chore->then([this, found](bool /*disk_full*/) {
    for (const UnusedFormat& each : *found) retire(each.partition);
  });
  return chore;
}

}  // namespace braid::storage
