#include "broker/indexing/queue_format_service.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/metadata_change.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/queue_format_setting.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kQueueFormatTick{1};
constexpr std::chrono::seconds kQueueProgressInterval{5};
/// A size check visits every partition, so this much time passes between two checks for each of them.
constexpr std::chrono::milliseconds kQueueSizeCheckPerPartition{5};
/// Applying the setting visits every topic. With more topics than this, the next tick does it instead of each change.
constexpr std::size_t kTopicsConfiguredAtOnceMax = 256;
/// A smaller queue is not worth a warning.
constexpr std::int64_t kOversizedQueueBytesMin = 1 << 20;

std::vector<storage::QueueFormats*> open_queue_formats(const StoreSet& stores) {
  std::vector<storage::QueueFormats*> all;
  for (const HostedStore* const store : stores.all()) {
    DataDirectory* const directory = store->failed() ? nullptr : store->parts().directory;
    if (directory != nullptr && directory->queue_formats() != nullptr) all.push_back(directory->queue_formats());
  }
  return all;
}

void warn_of_partition_layout(const MetadataImage& image) {
  constexpr std::string_view kMessage =
      "consumequeue.format has no effect with storage.layout=partition, which has no ConsumeQueues";
  if (derive_queue_format({}, *image.broker) == storage::QueueFormat::kCompact) return warn_once("config", kMessage);
  for (const auto& topic : image.by_id)
    if (topic->configs.contains("consumequeue.format")) return warn_once("config", kMessage, {{"topic", topic->name}});
}

}  // namespace

std::set<storage::TopicId> compact_queue_topics(const MetadataImage& image) {
  std::set<storage::TopicId> topics;
  const storage::QueueFormat by_default = derive_queue_format({}, *image.broker);
  for (const auto& topic : image.by_id) {
    const bool has_own = topic->configs.contains("consumequeue.format");
    const storage::QueueFormat format = has_own ? derive_queue_format(topic->configs, *image.broker) : by_default;
    if (format == storage::QueueFormat::kCompact) topics.insert(topic->id);
  }
  return topics;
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
  check_sizes(now);
  timer_.expires_after(kQueueFormatTick);
  timer_.on_expiry([this] { tick(); });
}

void QueueFormatService::configure() {
  if (image_ == metadata_.image() && configured_stores_ == stores_.all().size()) return;
  image_ = metadata_.image();
  configured_stores_ = stores_.all().size();
  DataDirectory* const directory = stores_.metadata_store().parts().directory;
  if (directory != nullptr && directory->layout.partition != nullptr) return warn_of_partition_layout(*image_);
  const std::set<storage::TopicId> compact = compact_queue_topics(*image_);
  for (storage::QueueFormats* const formats : open_queue_formats(stores_)) formats->configure(compact);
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
  log(LogLevel::kInfo, "storage", "rebuilding ConsumeQueues for a new consumequeue.format",
      {{"partitions", std::to_string(partitions)}, {"remaining_log_bytes", std::to_string(remaining_bytes)}});
}

void QueueFormatService::check_sizes(protocol::Instant now) {
  if (now < next_size_check_) return;
  next_size_check_ = now + kQueueSizeCheckPerPartition * static_cast<std::int64_t>(image_->partition_count);
  std::erase_if(oversized_, [&](const storage::TopicId& id) { return image_->find(id) == nullptr; });
  for (const storage::QueueFormats* const formats : open_queue_formats(stores_)) {
    for (const auto& [id, usage] : formats->usage()) {
      if (usage.queue_bytes <= std::max(usage.data_bytes, kOversizedQueueBytesMin)) continue;
      const TopicImage* const topic = image_->find(id);
      // A compacted topic has gaps, whose units are not written, and compaction moves its records out of the queue.
      if (topic == nullptr || topic->settings->cleaning.compacts ||
          derive_queue_format(topic->configs, *image_->broker) == storage::QueueFormat::kCompact ||
          !oversized_.insert(id).second)
        continue;
      log(LogLevel::kWarning, "storage",
          "a topic's ConsumeQueues are larger than its data; set consumequeue.format=compact on the topic",
          {{"topic", topic->name},
           {"queue_bytes", std::to_string(usage.queue_bytes)},
           {"data_bytes", std::to_string(usage.data_bytes)}});
    }
  }
}

}  // namespace braid::broker
