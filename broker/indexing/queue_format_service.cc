#include "broker/indexing/queue_format_service.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/indexing/queue_usage.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/metadata_change.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/queue_format_setting.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kQueueFormatTick{1};
constexpr std::chrono::seconds kQueueProgressInterval{5};
/// A size check visits every partition, so this much time passes between two checks for each of them.
constexpr std::chrono::milliseconds kQueueSizeCheckPerPartition{5};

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

constexpr std::string_view kQueueFormatWarning =
    "consumequeue.format has no effect with the log per partition, which has no ConsumeQueues";
constexpr std::string_view kRelocationWarning =
    "commitlog.relocate has no effect with the log per partition, which has no CommitLog";

void warn_of_commit_log_keys(const Config& broker) {
  if (derive_queue_setting({}, broker) == storage::QueueSetting::kCompact) warn_once("config", kQueueFormatWarning);
  if (broker.given("commitlog.relocate")) warn_once("config", kRelocationWarning);
}

void warn_of_commit_log_keys(const TopicImage& topic) {
  if (topic.configs.contains("consumequeue.format")) warn_once("config", kQueueFormatWarning, {{"topic", topic.name}});
  if (topic.configs.contains("commitlog.relocate")) warn_once("config", kRelocationWarning, {{"topic", topic.name}});
}

storage::QueueSetting queue_setting_of(const TopicImage& topic, const Config& broker,
                                       storage::QueueSetting by_default) {
  const bool has_own = topic.configs.contains("consumequeue.format") || !topic.settings->tag_header.empty();
  return has_own ? derive_queue_setting(topic.configs, broker) : by_default;
}

/// With the default settings the result lists no topic, so a new topic is no change for the stores.
storage::QueueSettings queue_settings_of(const MetadataImage& image) {
  const storage::QueueSetting by_default = derive_queue_setting({}, *image.broker);
  storage::QueueSettings settings;
  if (by_default == storage::QueueSetting::kAuto) settings.others = by_default;
  for (const auto& topic : image.by_id) {
    const storage::QueueSetting setting = queue_setting_of(*topic, *image.broker, by_default);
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
  metadata_.listen([this](const MetadataChange& /*change*/) { configure(); });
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

bool QueueFormatService::has_partition_layout() const {
  const DataDirectory* const directory = stores_.metadata_store().parts().directory;
  return directory != nullptr && directory->layout.partition != nullptr;
}

void QueueFormatService::configure() {
  const auto earlier = std::exchange(image_, metadata_.image());
  const Config& broker = *image_->broker;
  const storage::QueueSetting earlier_default = default_setting_;
  if (earlier == nullptr || earlier->broker != image_->broker) {
    default_setting_ = derive_queue_setting({}, broker);
    if (has_partition_layout()) warn_of_commit_log_keys(broker);
  }
  const bool has_new_store = std::exchange(configured_stores_, stores_.all().size()) != stores_.all().size();
  if (earlier == nullptr || has_new_store || default_setting_ != earlier_default) return configure_all();

  const std::vector<storage::QueueFormats*> all_formats = open_queue_formats(stores_);
  image_->by_id.for_each_change(earlier->by_id, [&](const TopicImage* before, const TopicImage* after) {
    if (after != nullptr && has_partition_layout()) warn_of_commit_log_keys(*after);
    const TopicImage& topic = after != nullptr ? *after : *before;
    const auto setting =
        after != nullptr ? std::optional(queue_setting_of(topic, broker, default_setting_)) : std::nullopt;
    for (storage::QueueFormats* const formats : all_formats)
      formats->configure_topic(topic.id, topic.partition_count, setting);
  });
}

void QueueFormatService::configure_all() {
  if (has_partition_layout()) {
    for (const auto& topic : image_->by_id) warn_of_commit_log_keys(*topic);
    return;
  }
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
    QueueUsages usages = co_await measure_queues(*store);
    for (Pacer pacer; !usages.empty(); usages.erase(usages.begin())) {  // freeing them all at once would take long
      if (pacer.due()) co_await pacer.yield();
      const auto& [id, usage] = *usages.begin();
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
