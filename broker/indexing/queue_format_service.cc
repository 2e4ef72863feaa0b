#include "broker/indexing/queue_format_service.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/indexing/queue_usage.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/metadata_change.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/queue_format_setting.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kQueueFormatTick{1};
constexpr std::chrono::seconds kQueueProgressInterval{5};
/// A size check visits every partition, so this much time passes between two checks for each of them.
constexpr std::chrono::milliseconds kQueueSizeCheckPerPartition{5};
/// Applying the setting visits every topic. With more topics than this, the next tick does it instead of each change.
constexpr std::size_t kTopicsConfiguredAtOnceMax = 256;

storage::QueueFormats* queue_formats_of(const HostedStore& store) {
  const DataDirectory* const directory = store.failed() ? nullptr : store.parts().directory;
  return directory == nullptr ? nullptr : directory->queue_formats();
}

std::vector<storage::QueueFormats*> open_queue_formats(const StoreSet& stores) {
  std::vector<storage::QueueFormats*> all;
  for (const HostedStore* const store : stores.all())
    if (storage::QueueFormats* const formats = queue_formats_of(*store)) all.push_back(formats);
  return all;
}

void warn_of_commit_log_key(const MetadataImage& image, std::string_view key, bool is_set_on_broker,
                            std::string_view message) {
  if (is_set_on_broker) return warn_once("config", message);
  for (const auto& topic : image.by_id)
    if (topic->configs.contains(key)) return warn_once("config", message, {{"topic", topic->name}});
}

void warn_of_partition_layout(const MetadataImage& image) {
  warn_of_commit_log_key(image, "consumequeue.format",
                         derive_queue_setting({}, *image.broker) == storage::QueueSetting::kCompact,
                         "consumequeue.format has no effect with the log per partition, which has no ConsumeQueues");
  warn_of_commit_log_key(image, "commitlog.relocate", image.broker->given("commitlog.relocate"),
                         "commitlog.relocate has no effect with the log per partition, which has no CommitLog");
}

/// With the default settings the result lists no topic, so a new topic is no change for the stores.
storage::QueueSettings queue_settings_of(const MetadataImage& image) {
  const storage::QueueSetting by_default = derive_queue_setting({}, *image.broker);
  storage::QueueSettings settings;
  if (by_default == storage::QueueSetting::kAuto) settings.others = by_default;
  for (const auto& topic : image.by_id) {
    const bool has_own = topic->configs.contains("consumequeue.format") || !topic->settings->tag_header.empty();
    const storage::QueueSetting setting = has_own ? derive_queue_setting(topic->configs, *image.broker) : by_default;
    if (setting != settings.others) settings.topics.emplace(topic->id, setting);
  }
  return settings;
}

}  // namespace

std::set<storage::TopicId> compact_queue_topics(const MetadataImage& image) {
  std::set<storage::TopicId> topics;
  for (const auto& [id, setting] : queue_settings_of(image).topics)
    if (setting == storage::QueueSetting::kCompact) topics.insert(id);
  return topics;
}

void keep_queue_format(const HostedStore& origin, const HostedStore& target, const storage::TopicId& topic,
                       storage::QueueId queue) {
  const storage::QueueFormats* const from = queue_formats_of(origin);
  storage::QueueFormats* const to = queue_formats_of(target);
  if (from != nullptr && to != nullptr) to->inherit(*from, topic, queue);
}

QueueFormatService::QueueFormatService(StoreSet& stores, MetadataLog& metadata)
    : stores_(stores), metadata_(metadata), timer_(stores.lane().loop()) {
  metadata_.listen([this](const MetadataChange& change) {
    if (change.after.by_id.size() <= kTopicsConfiguredAtOnceMax) configure();
  });
  tick();
}

void QueueFormatService::tick() {
  const protocol::Instant now = stores_.lane().clock().now();
  configure();
  log_progress(now);
  log_automatic_conversions();
  if (now >= next_size_check_) {
    next_size_check_ = now + kQueueSizeCheckPerPartition * static_cast<std::int64_t>(image_->partition_count);
    spawn(stores_.lane().loop(), check_sizes());
  }
  timer_.expires_after(kQueueFormatTick);
  timer_.on_expiry([this] { tick(); });
}

void QueueFormatService::configure() {
  if (image_ == metadata_.image() && configured_stores_ == stores_.all().size()) return;
  image_ = metadata_.image();
  configured_stores_ = stores_.all().size();
  DataDirectory* const directory = stores_.metadata_store().parts().directory;
  if (directory != nullptr && directory->layout.partition != nullptr) return warn_of_partition_layout(*image_);
  const storage::QueueSettings settings = queue_settings_of(*image_);
  for (storage::QueueFormats* const formats : open_queue_formats(stores_)) formats->configure(settings);
}

void QueueFormatService::log_progress(protocol::Instant now) {
  std::size_t partitions = 0;
  std::int64_t remaining_bytes = 0;
  for (const storage::QueueFormats* const formats : open_queue_formats(stores_)) {
    partitions += formats->pending_count();
    remaining_bytes += formats->remaining_bytes();
  }
  if (partitions == 0 && is_converting_) log(LogLevel::kInfo, "storage", "all ConsumeQueues have their format");
  is_converting_ = partitions > 0 && (is_converting_ || remaining_bytes > 0);
  if (!is_converting_ || now < next_progress_) return;
  next_progress_ = now + kQueueProgressInterval;
  log(LogLevel::kInfo, "storage", "rebuilding ConsumeQueues in another format",
      {{"partitions", std::to_string(partitions)}, {"remaining_log_bytes", std::to_string(remaining_bytes)}});
}

void QueueFormatService::log_automatic_conversions() {
  std::uint64_t count = 0;
  bool lacks_space = false;
  for (const storage::QueueFormats* const formats : open_queue_formats(stores_)) {
    count += formats->automatic_count();
    lacks_space = lacks_space || formats->lacks_space();
  }
  if (count > automatic_count_)
    log(LogLevel::kInfo, "storage", "consumequeue.format=auto has converted ConsumeQueues",
        {{"partitions", std::to_string(count - automatic_count_)}});
  if (lacks_space && !lacks_space_)
    log(LogLevel::kWarning, "storage", "consumequeue.format=auto is waiting for disk space to convert ConsumeQueues");
  automatic_count_ = count;
  lacks_space_ = lacks_space;
}

boost::asio::awaitable<void> QueueFormatService::check_sizes() {
  std::erase_if(oversized_, [&](const storage::TopicId& id) { return image_->find(id) == nullptr; });
  const std::vector<HostedStore*> stores(stores_.all().begin(), stores_.all().end());
  for (const HostedStore* const store : stores) {
    const QueueUsages usages = co_await measure_queues(*store);
    for (const auto& [id, usage] : usages) {
      if (usage.queue_bytes <= std::max(usage.data_bytes, storage::kSmallQueueBytesMax)) continue;
      const TopicImage* const topic = image_->find(id);
      // A compacted topic has gaps, whose units are not written, and compaction moves its records out of the queue.
      if (topic == nullptr || topic->settings->cleaning.compacts) continue;
      const storage::QueueSetting setting = derive_queue_setting(topic->configs, *image_->broker);
      if (setting == storage::QueueSetting::kCompact || setting == storage::QueueSetting::kAuto ||
          !oversized_.insert(id).second)
        continue;
      std::string advice =
          "a topic's ConsumeQueues are larger than its data; set consumequeue.format=compact on the topic";
      if (!topic->settings->tag_header.empty()) advice += " (views with view.index=scan then read all of its records)";
      log(LogLevel::kWarning, "storage", advice,
          {{"topic", topic->name},
           {"queue_bytes", std::to_string(usage.queue_bytes)},
           {"data_bytes", std::to_string(usage.data_bytes)}});
    }
  }
}

}  // namespace braid::broker
