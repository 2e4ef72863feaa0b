#pragma once

#include <cstdint>

#include "storage/commitlog/commit_log_store.h"

namespace braid::storage {

inline constexpr std::uint64_t kAllCompact = ~std::uint64_t{0};

/// Configures the formats of the existing topics. One bit of `compact_bits`, chosen by its id, decides for each.
inline void choose_queue_formats(CommitLogStore& store, std::uint64_t compact_bits) {
  QueueSettings settings;
  for (const auto& [id, partition] : store.state().partitions()) {
    const TopicId& topic = partition.identity->topic;
    if ((compact_bits >> (topic.bytes[7] % 64) & 1) != 0) settings.topics.emplace(topic, QueueSetting::kCompact);
  }
  store.queue_formats().configure(settings);
}

}  // namespace braid::storage
