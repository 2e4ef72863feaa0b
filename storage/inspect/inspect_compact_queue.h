#pragma once

#include <string>
#include <string_view>

#include "storage/commitlog/state/shard_partition.h"
#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"
#include "storage/inspect/inspect_consume_queue.h"

namespace braid::storage {

/// Lists the entries of a compact queue's file or directory, including any beyond the queue's end. Returns false,
/// without any output, if `path` is neither.
bool list_compact_files(FileSystem& files, std::string_view path, const QueueInspection& options, InspectOutput& out);

/// Lists the batches of a partition from its log start to its end. `queues` is the directory of all queues.
void list_compact_partition(FileSystem& files, const std::string& queues, const ShardPartition& partition,
                            const QueueInspection& options, InspectOutput& out);

}  // namespace braid::storage
