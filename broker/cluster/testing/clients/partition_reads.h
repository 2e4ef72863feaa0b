#pragma once

#include <cstdint>
#include <optional>

#include "broker/cluster/testing/clients/network_client.h"

/// A read_committed consumer's requests to the leader that it knows. Each returns nothing after an error, and has then
/// requested new metadata and waited for the back-off.
namespace braid::broker {

/// The special timestamps of ListOffsets.
inline constexpr std::int64_t kListLogStart = -2;
inline constexpr std::int64_t kListLogEnd = -1;

struct ListedOffset {
  std::int64_t offset = -1;
  std::int64_t timestamp_ms = -1;
};

std::optional<ListedOffset> list_offset(NetworkClient& client, const NamedPartition& partition, std::int64_t timestamp,
                                        bool read_committed = true);
/// Adds the batches of one fetch to `served`, and returns the next offset to read.
std::optional<std::int64_t> fetch_batches(NetworkClient& client, const NamedPartition& partition, std::int64_t offset,
                                          std::int32_t bytes_max, ServedPartition& served);
/// From the log start to the last stable offset.
std::optional<ServedPartition> read_partition(NetworkClient& client, const NamedPartition& partition);

}  // namespace braid::broker
