#pragma once

#include <cstdint>
#include <map>

#include "storage/consumequeue/queue_name.h"
#include "storage/types.h"

/// The decision behind consumequeue.format. Pure; any thread.
namespace braid::storage {

/// What a topic asks of its queues.
enum class QueueSetting : std::uint8_t {
  kRocketMq,
  kCompact,
  kAuto,
  kAutoWithTags,  // auto on a topic with tag.header, whose hashes only RocketMQ's format stores
};

struct QueueSettings {
  QueueSetting others = QueueSetting::kRocketMq;  // of the topics that are not listed
  std::map<TopicId, QueueSetting> topics = {};

  QueueSetting of(const TopicId& topic) const;
  bool operator==(const QueueSettings&) const = default;
};

/// What a partition holds from its log start on.
struct QueueContent {
  std::int64_t offsets = 0;
  std::int64_t batches = 0;
  std::int64_t data_bytes = 0;
};

/// auto leaves a queue of up to this size in RocketMQ's format.
inline constexpr std::int64_t kSmallQueueBytesMax = std::int64_t{1} << 20;
/// An automatic conversion needs twice the size of its new files and this much more, so that the log can grow
/// meanwhile.
inline constexpr std::int64_t kQueueConversionHeadroomBytes = std::int64_t{16} << 20;

constexpr bool is_automatic(QueueSetting setting) {
  return setting == QueueSetting::kAuto || setting == QueueSetting::kAutoWithTags;
}
/// The format of a new partition.
constexpr QueueFormat initial_queue_format(QueueSetting setting) {
  return setting == QueueSetting::kCompact ? QueueFormat::kCompact : QueueFormat::kRocketMq;
}

/// The size of a queue with this content.
std::int64_t queue_size_bytes(QueueFormat format, const QueueContent& content);

/// The format that a queue should have. `free_bytes` is the disk space that no other conversion has claimed.
/// Under one setting a queue changes its format at most once, whatever happens to its content.
QueueFormat choose_queue_format(QueueSetting setting, QueueFormat current, const QueueContent& content,
                                std::int64_t free_bytes);

}  // namespace braid::storage
