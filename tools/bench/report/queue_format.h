#pragma once

#include "tools/bench/sample/traffic_summary.h"

namespace braid::bench {

inline constexpr double kRocketMqBytesPerRecord = 20;

/// What decides the size of one partition's ConsumeQueue.
struct QueueShape {
  double records = 0;
  double records_per_batch = 0;
  double bytes_per_record = 0;  // as stored
};

/// Predicts whether consumequeue.format=auto converts the queue of a topic without tags.
constexpr bool becomes_compact(const QueueShape& shape) {
  constexpr double kCompactBytesPerBatch = 32;
  constexpr double kQueueBytesMin = 1 << 20;
  return kRocketMqBytesPerRecord * shape.records > kQueueBytesMin &&
         kRocketMqBytesPerRecord > shape.bytes_per_record / 4 &&
         kRocketMqBytesPerRecord * shape.records_per_batch >= 2 * kCompactBytesPerBatch;
}

/// The same for the average partition of a sampled topic, at its size in the source.
inline bool becomes_compact(const TopicSummary& topic) {
  if (topic.has_tags || topic.records_per_batch == 0) return false;
  const double bytes_per_record = topic.batch_bytes / topic.records_per_batch;
  return becomes_compact(
      QueueShape{topic.stored_bytes / bytes_per_record / topic.partitions, topic.records_per_batch, bytes_per_record});
}

}  // namespace braid::bench
