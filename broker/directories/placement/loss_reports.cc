#include "broker/directories/placement/loss_reports.h"

#include "broker/logging/log.h"

namespace braid::broker {

void report_lost_records(const TopicImage& topic, std::int32_t index, const DirectoryLedger::Location& place) {
  if (has_other_replicas(topic, index)) return;
  log_data_loss(
      LogLevel::kError, "storage",
      place.store == nullptr
          ? "a partition's records are lost, because log.dirs.lost lists the directory of its only replica"
          : "a partition's records are lost, because log.partitions.lost lists its only replica",
      {{"topic", topic.name}, {"partition", std::to_string(index)}, {"directory_id", protocol::to_text(*place.id)}});
}

void report_partial_copy(const storage::PartitionView& copy, const std::string& directory) {
  if (copy.start == copy.end) return;
  log_data_loss(LogLevel::kError, "storage",
                "continuing a lost partition from the partial copy of a move; any later records are lost",
                {{"topic", std::string(copy.name)},
                 {"partition", std::to_string(copy.queue.value)},
                 {"first_lost_offset", std::to_string(copy.end.value)},
                 {"directory", directory}});
}

void report_missing_partition(const TopicImage& topic, std::int32_t index, const DirectoryLedger::Location& place) {
  if (place.store == nullptr || has_other_replicas(topic, index)) return;
  log(LogLevel::kError, "storage",
      "a partition is offline, because its directory is online but lacks it; a directory may be from a backup "
      "(log.partitions.lost creates the partition empty)",
      {{"topic", topic.name}, {"partition", std::to_string(index)}, {"directory_id", protocol::to_text(*place.id)}});
}

}  // namespace braid::broker
