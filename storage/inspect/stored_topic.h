#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/index/candidates.h"

namespace braid::storage {

/// A partition as the files described it when it was opened.
struct ReadablePartition {
  TopicId topic;
  QueueId queue;
  OffsetSpan offsets;
  std::function<Result<ReadBatches>(const ReadRequest&)> read;  // like LogStore::read
};

/// The partitions of a topic in order, on either layout and with their relocated records. None if there is no such
/// topic. Takes no lock and writes nothing. `shard` must outlive the result.
Result<std::vector<ReadablePartition>> open_stored_topic(FileSystem& shard, std::string_view name);

}  // namespace braid::storage
