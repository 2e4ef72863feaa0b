#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/metrics/remote_read_statistics.h"
#include "broker/partition/partition_registry.h"

/// What handlers report about the remote tier, and how long they wait for it. Nothing here does I/O. Lane only.
namespace braid::broker {

/// The offsets [begin, end) that are committed to the object store. The local log may still hold them too.
struct UploadedRange {
  storage::Offset begin;
  storage::Offset end;
  std::int64_t bytes = 0;
};

/// Returns nothing if the partition has no remote records.
std::optional<UploadedRange> uploaded_range(const Partition& partition);
/// The folder in the bucket from which this offset is read. Returns nothing for a local offset.
std::optional<std::string> remote_folder_of(const Partition& partition, storage::Offset offset);
/// Why a recent remote read of the topic failed, with the object's key. Empty if none did.
std::string last_remote_failure(const PartitionRegistry& registry, const storage::TopicId& topic);
RemoteReadStatistics remote_read_statistics(const PartitionRegistry& registry);

/// Whether a look-up in this topic may wait for the object store.
bool lookup_may_wait(const TopicSettings& settings);
/// The default limit of that wait: remote.list.offsets.request.timeout.ms.
std::chrono::milliseconds lookup_timeout(const PartitionRegistry& registry);
/// The minimum wait of a fetch that has only pending reads: remote.fetch.max.wait.ms.
std::chrono::milliseconds pending_fetch_wait(const PartitionRegistry& registry);

}  // namespace braid::broker
