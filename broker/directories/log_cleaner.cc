#include "broker/directories/log_cleaner.h"

#include <pthread.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "broker/config/resource_plan.h"
#include "broker/config/value.h"
#include "broker/directories/expiry_approvals.h"
#include "broker/logging/log.h"
#include "broker/metadata/metadata_topic.h"
#include "broker/partition/hosted_replica.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/remote/commit_rules.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/check.h"
#include "storage/cleaner/limits.h"
#include "storage/env/descriptor_wait.h"
#include "storage/env/start_thread.h"

namespace braid::broker {
namespace {

/// The lowest floor among the partition's holders of retention.
storage::Offset lowest_retention_floor(const Partition& partition) {
  const TopicSettings& settings = partition.settings();
  const RetentionFloors& floors = partition.retention_floors();
  storage::Offset lowest{INT64_MAX};
  if (settings.schedule && partition.is_writable()) lowest = floors.of(RetentionHolder::kSchedule);
  if (settings.tiering) {
    lowest = std::min(lowest, local_deletion_end(partition.remote(), *settings.tiering));
    // A single broker applies its metadata before that is durable, so the tiering service says what is.
    if (!partition.topic().replicated) lowest = std::min(lowest, floors.of(RetentionHolder::kTiering));
  }
  return lowest;
}

}  // namespace

LogCleaner::LogCleaner(PartitionRegistry& registry, MetadataLog& metadata, const ReplicaMover& mover,
                       HostedStore& store, std::function<void(const HostedStore&)> rewrite_internal)
    : registry_(registry),
      metadata_(metadata),
      mover_(mover),
      store_(store),
      path_(registry.stores().directory_of(store)->path),
      rewrite_internal_(std::move(rewrite_internal)),
      approvals_(std::make_shared<ExpiryApprovals>()),
      cleaner_(*store.parts().relocation, *this, registry.lane().clock()),
      thread_(storage::start_thread([this] {
        static_cast<void>(::pthread_setname_np(::pthread_self(), "braid-cleaner"));  // only for `top -H`
        storage::DescriptorWait descriptor_wait;
        cleaner_.run();
      })) {}

LogCleaner::~LogCleaner() {
  {
    const std::lock_guard lock(signals_->mutex);
    signals_->stopping = true;
  }
  signals_->changed.notify_all();
  thread_.join();
}

Partition* LogCleaner::find(const storage::PartitionKey& key) const {
  Partition* const partition = registry_.find(key.topic, key.queue.value);
  return partition != nullptr && &partition->store() == &store_ ? partition : nullptr;
}

protocol::Result<void> LogCleaner::on_lane(const std::function<void()>& job) {
  post_to(lane_.loop(), [this, &job, signals = signals_] {
    const std::lock_guard lock(signals->mutex);
    if (signals->stopping) return;
    job();
    if (store_.log().background().wants_write_out()) store_.tell_writer_soon();
    signals->job_done = true;
    signals->changed.notify_all();
  });
  std::unique_lock lock(signals_->mutex);
  signals_->changed.wait(lock, [this] { return signals_->job_done || signals_->stopping; });
  if (!std::exchange(signals_->job_done, false)) return storage::file_error(ECANCELED);
  return protocol::ok();
}

void LogCleaner::measure_disk() {
  if (!has_tiered_topics_) return is_nearly_full_.store(false);
  const auto space = store_.parts().relocation->relocated_files().file_system().space();
  is_nearly_full_ =
      space.has_value() && space->available_bytes < space->total_bytes / 100 * (100 - storage::kEagerDiskPercent);
}

protocol::Result<void> LogCleaner::pause(std::int64_t duration_ms) {
  if (duration_ms >= storage::kCleanerTickMsMin) measure_disk();
  std::unique_lock lock(signals_->mutex);
  if (duration_ms > 0)
    signals_->changed.wait_for(lock, std::chrono::milliseconds(duration_ms), [this] { return signals_->stopping; });
  if (signals_->stopping) return storage::file_error(ECANCELED);
  return protocol::ok();
}

void LogCleaner::report(Severity severity, const std::string& message) {
  if (severity == Severity::kAlert) {
    log(LogLevel::kError, "cleaner", message, {{"directory", path_}});
  } else if (severity != Severity::kError) {
    log(severity == Severity::kInfo ? LogLevel::kInfo : LogLevel::kWarning, "cleaner", message, {{"directory", path_}});
  } else if (const auto suppressed = error_rate_.admit(lane_.clock().now())) {
    log(LogLevel::kError, "cleaner", message, {{"directory", path_}, {"suppressed", std::to_string(*suppressed)}});
  }
}

storage::CleanerSettings LogCleaner::settings() {
  const auto image = metadata_.image();
  const Config& config = *image->broker;
  has_tiered_topics_ = image->tiered.size() > 0;
  // Uploaded records should leave a nearly full disk soon after their commit, and any disk soon after an approval.
  const std::int64_t interval_ms = config.integer("log.retention.check.interval.ms");
  const std::int64_t short_interval_ms = std::min<std::int64_t>(interval_ms, 5000);
  retention_interval_ = std::chrono::milliseconds(is_nearly_full_ ? short_interval_ms : interval_ms);
  approvals_->expire(lane_.clock().now(), retention_interval_);
  return {.initial_delay_ms = config.integer("log.initial.task.delay.ms"),
          .retention_interval_ms = approvals_->has_approvals() ? short_interval_ms : retention_interval_.count(),
          .backoff_ms = config.integer("log.cleaner.backoff.ms"),
          .grace_ms = config.integer("log.cleaner.grace.ms"),
          .compaction_enabled = parse_boolean(config.text("log.cleaner.enable")).value_or(true),
          .key_bytes_max = static_cast<std::size_t>(
              std::max(config.integer("log.cleaner.dedupe.buffer.size"), storage::kCompactionKeyBytesMin)),
          .bytes_per_second_max = parse_number(config.text("log.cleaner.io.max.bytes.per.second")).value_or(0),
          .range_bytes_max = resource_plan().cleaner_range_bytes};
}

std::optional<storage::CleanerHost::Cleanable> LogCleaner::cleanable(const storage::PartitionKey& key) {
  const Partition* const partition = find(key);
  if (partition == nullptr || partition->topic().name == kMetadataTopic) return std::nullopt;
  if (mover_.copy_target({key.topic, key.queue.value}) != nullptr) return std::nullopt;
  const storage::Offset stable_end = std::max(partition->last_stable_offset(), partition->view().start);
  if (partition->settings().tiering) return tiered_cleanable(*partition, stable_end);
  if (!is_internal_topic(partition->topic().name))
    return Cleanable{partition->settings().cleaning, stable_end, partition->is_writable(), partition->high_watermark(),
                     lowest_retention_floor(*partition)};
  // The live records of an internal partition are rewritten by its leader, unless an open transaction or a missing
  // replica holds its log start. Otherwise they are relocated to free their files.
  if (partition->is_writable() && partition->status().has_enough_replicas &&
      !partition->producers().first_unstable_offset())
    return std::nullopt;
  return Cleanable{{}, stable_end, false};
}

storage::CleanerHost::Cleanable LogCleaner::tiered_cleanable(const Partition& partition,
                                                             storage::Offset stable_end) const {
  const TieringSettings& tiering = *partition.settings().tiering;
  const RemotePartition* const remote = partition.remote();
  Cleanable local{partition.settings().cleaning, stable_end, partition.is_writable(), partition.high_watermark(),
                  lowest_retention_floor(partition)};
  if (!tiering.copy_disabled) {
    local.has_local_limits = true;
    local.policy.retention = {tiering.local_retention_ms, tiering.local_retention_bytes};
  }
  // A follower does this too, because its leader's disk may have space.
  if (is_nearly_full_ && remote != nullptr && partition.view().start < remote->end) {
    local.policy.retention.bytes = 0;
    local.frees_full_disk = true;
    local.applies_retention = true;
    local.retained_from = std::min(local.retained_from, remote->end);
  }
  const std::optional<storage::Offset> approved =
      approvals_->approved_end({partition.topic().id, partition.place().index});
  if (approved && *approved > partition.view().start) local.retained_from = std::min(local.retained_from, *approved);
  return local;
}

bool LogCleaner::is_rewritable(const storage::PartitionKey& key) {
  const Partition* const partition = find(key);
  return partition != nullptr &&
         (partition->topic().name == kMetadataTopic || is_internal_topic(partition->topic().name));
}

// A deleted topic leaves the metadata before its partitions leave the registry.
std::optional<storage::CleaningPolicy> LogCleaner::topic_policy(const storage::PartitionKey& key) {
  if (const Partition* const partition = registry_.find(key.topic, key.queue.value))
    return partition->settings().cleaning;
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(key.topic);
  return topic != nullptr ? std::optional(topic->settings->cleaning) : std::nullopt;
}

bool LogCleaner::may_expire(const storage::PartitionKey& key, storage::Offset end) {
  const Partition* const partition = find(key);
  const RemotePartition* const remote = partition != nullptr ? partition->remote() : nullptr;
  if (remote == nullptr || !remote->has_records() || end <= remote->start) return true;
  return approvals_->admit({key.topic, key.queue.value}, end, lane_.clock().now(), retention_interval_);
}

storage::CompactionConstraints LogCleaner::constraints(const storage::PartitionKey& key, storage::Offset begin,
                                                       storage::Offset end) {
  Partition* const partition = find(key);
  if (partition == nullptr) return {};
  const ProducerTable& producers = registry_.producers(*partition);
  storage::CompactionConstraints found{.aborted = producers.find_aborted(begin, end),
                                       .replicated_end = partition->replicated_end()};
  if (HostedReplica* const replica = partition->replica()) {
    replica->request_purge(end);
    found.pending_end = replica->watermarks().fully_replicated;
  }
  for (const ProducerTable::Listed& each : producers.list())
    found.producers[each.producer.value] = {each.epoch, each.last_sequence, each.last_offset};
  return found;
}

void LogCleaner::keep_producers(const storage::PartitionKey& key, storage::Offset end) {
  Partition* const partition = find(key);
  if (partition == nullptr) return;
  if (!partition->settings().cleaning.compacts)
    protocol::check(end <= lowest_retention_floor(*partition), "retention deletes only below every holder's floor");
  store_.producer_keeper().keep_below(*partition, end);
}

void LogCleaner::compacted(const storage::PartitionKey& key, storage::Offset end) {
  if (Partition* const partition = find(key))
    store_.producer_keeper().prune(*partition, std::min(end, partition->view().compacted_end), lane_.ages());
}

void LogCleaner::start_moved(const storage::PartitionKey& key) {
  if (Partition* const partition = find(key)) store_.start_moved(*partition);
}

}  // namespace braid::broker
