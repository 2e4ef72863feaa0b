#include "broker/schedule/partition_warnings.h"

#include <fmt/core.h>

#include "broker/metadata/image.h"

namespace braid::broker {

std::vector<PartitionMismatch> find_partition_mismatches(const MetadataImage& image, const TopicImage& topic) {
  std::vector<PartitionMismatch> found;
  const auto compare = [&found](const TopicImage& schedule, const TopicImage* target) {
    if (target == nullptr || schedule.partition_count >= target->partition_count) return;
    found.push_back({schedule.name, target->name,
                     fmt::format("the schedule topic {0} has {1} partition(s) and its target {2} has {3}, so a key's "
                                 "delayed and direct records go to different partitions; run `braid topic alter {0} "
                                 "--partitions {3}`",
                                 schedule.name, schedule.partition_count, target->name, target->partition_count)});
  };
  if (const auto& own = topic.settings->schedule) {
    compare(topic, image.find(own->target));
    return found;
  }
  for (const auto& dependent : image.dependents_of(topic.name))
    if (dependent->settings->schedule) compare(*dependent, &topic);
  return found;
}

std::string schedule_growth_warning(std::string_view topic, std::int64_t waiting) {
  return fmt::format(
      "{1} waiting record(s) of {0} stay in their partitions, while their keys may now map to other ones, where a "
      "producer's tombstone misses them; to move one, run `braid topic cancel {0} --key KEY` and produce it again",
      topic, waiting);
}

}  // namespace braid::broker
