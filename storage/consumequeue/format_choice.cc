#include "storage/consumequeue/format_choice.h"

#include <algorithm>

#include "storage/consumequeue/compact_format.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::storage {
namespace {

/// A replica can skip any number of offsets. This bound keeps the sum of all queue sizes from overflowing.
constexpr std::int64_t kCountedOffsetsMax = std::int64_t{1} << 40;

bool gains_from_compact_format(const QueueContent& content) {
  const std::int64_t bytes = queue_size_bytes(QueueFormat::kRocketMq, content);
  return bytes > kSmallQueueBytesMax && 4 * bytes > content.data_bytes &&
         2 * queue_size_bytes(QueueFormat::kCompact, content) <= bytes;
}

}  // namespace

QueueSetting QueueSettings::of(const TopicId& topic) const {
  const auto found = topics.find(topic);
  return found == topics.end() ? others : found->second;
}

std::int64_t queue_size_bytes(QueueFormat format, const QueueContent& content) {
  if (format == QueueFormat::kCompact) return content.batches * std::int64_t{kCompactEntryBytes};
  return std::min(content.offsets, kCountedOffsetsMax) * std::int64_t{kQueueUnitBytes};
}

QueueFormat choose_queue_format(QueueSetting setting, QueueFormat current, const QueueContent& content,
                                std::int64_t free_bytes) {
  if (!is_automatic(setting)) return initial_queue_format(setting);
  const bool is_wanted = current == QueueFormat::kCompact
                             ? setting == QueueSetting::kAutoWithTags
                             : setting == QueueSetting::kAuto && gains_from_compact_format(content);
  const QueueFormat other = other_format(current);
  const bool has_room = free_bytes >= 2 * queue_size_bytes(other, content) + kQueueConversionHeadroomBytes;
  return is_wanted && has_room ? other : current;
}

}  // namespace braid::storage
