#include "broker/metadata/service/topic_capacity.h"

#include <fmt/core.h>

#include "broker/config/limits.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/limits.h"
#include "broker/runtime/resource_limits.h"

namespace braid::broker {
namespace {

std::int64_t weighted_partition_count(const MetadataImage& image) {
  return static_cast<std::int64_t>(image.partition_count) + std::ssize(image.by_name) * kTopicMemoryInPartitions;
}

}  // namespace

std::optional<std::string> find_capacity_excess(const MetadataImage& image, std::int64_t added_topics,
                                                std::int64_t added_partitions) {
  static const std::int64_t kByMemory = read_resource_limits().memory_bytes / kMemoryBytesPerPartition;
  const std::int64_t configured = image.broker->integer("max.broker.partitions");
  const std::int64_t limit = configured > 0 ? configured : kByMemory;
  const std::int64_t others = configured > 0
                                  ? static_cast<std::int64_t>(image.partition_count)
                                  : weighted_partition_count(image) + added_topics * kTopicMemoryInPartitions;
  if (others + added_partitions <= limit) return std::nullopt;
  warn_once("metadata", "refused to create partitions above max.broker.partitions", {{"limit", std::to_string(limit)}});
  return fmt::format(
      "The broker would exceed its limit of {} partitions (max.broker.partitions). By default, that limit follows its "
      "memory, and each topic counts as {} more partitions.",
      limit, kTopicMemoryInPartitions);
}

void warn_of_topic_memory(const MetadataImage& image) {
  constexpr std::int64_t kMib = std::int64_t{1} << 20;
  const std::int64_t needed_bytes = weighted_partition_count(image) * kMemoryBytesPerPartition;
  const std::int64_t limit_bytes = read_resource_limits().memory_bytes;
  if (needed_bytes <= limit_bytes) return;
  log(LogLevel::kWarning, "metadata",
      fmt::format(
          "the topics need a memory limit of {} MiB, but it is {} MiB, so the broker may run out of memory; raise "
          "the limit or delete topics",
          (needed_bytes + kMib - 1) / kMib, limit_bytes / kMib),
      {{"topics", std::to_string(image.by_name.size())}, {"partitions", std::to_string(image.partition_count)}});
}

}  // namespace braid::broker
