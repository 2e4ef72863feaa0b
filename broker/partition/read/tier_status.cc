#include "broker/partition/read/tier_status.h"

#include "broker/partition/read/remote_reader.h"
#include "broker/partition/remote/remote_folders.h"
#include "broker/partition/remote/remote_state.h"

namespace braid::broker {

std::optional<UploadedRange> uploaded_range(const Partition& partition) {
  const RemotePartition* const remote = partition.remote();
  if (remote == nullptr || !remote->has_records()) return std::nullopt;
  return UploadedRange{remote->start, remote->end, remote->totals.bytes};
}

std::optional<std::string> remote_folder_of(const Partition& partition, storage::Offset offset) {
  if (!is_remote(partition, offset)) return std::nullopt;
  return partition_folder(partition.settings().remote->folder, partition.place().index);
}

std::string last_remote_failure(const PartitionRegistry& registry, const storage::TopicId& topic) {
  return registry.remote_reader()->last_failure(topic);
}

RemoteReadStatistics remote_read_statistics(const PartitionRegistry& registry) {
  return registry.remote_reader()->statistics();
}

bool lookup_may_wait(const TopicSettings& settings) { return settings.remote != nullptr; }

std::chrono::milliseconds lookup_timeout(const PartitionRegistry& registry) {
  return registry.remote_reader()->list_offsets_timeout();
}

std::chrono::milliseconds pending_fetch_wait(const PartitionRegistry& registry) {
  return registry.remote_reader()->fetch_wait();
}

}  // namespace braid::broker
