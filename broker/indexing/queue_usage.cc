#include "broker/indexing/queue_usage.h"

#include "broker/partition/data_directory.h"
#include "broker/runtime/pacer.h"
#include "storage/commitlog/commit_log_store.h"

namespace braid::broker {
namespace {

void add_queue_usage(const storage::ShardPartition& partition, storage::QueueUsage& usage) {
  const storage::QueueFormat format = partition.identity->queue_format.load();
  const bool is_compact = format == storage::QueueFormat::kCompact;
  const storage::QueueContent content =
      is_compact ? storage::queue_content(partition)
                 : storage::QueueContent{.offsets = partition.queue.end().value - partition.queue.begin().value};
  usage.data_bytes += partition.living.bytes;
  usage.queue_bytes += storage::queue_size_bytes(format, content);
  usage.compact_partitions += is_compact ? 1 : 0;
}

}  // namespace

boost::asio::awaitable<QueueUsages> measure_queues(const HostedStore& store) {
  QueueUsages topics;
  const DataDirectory* const directory = store.failed() ? nullptr : store.parts().directory;
  if (directory == nullptr || directory->queue_formats() == nullptr) co_return topics;
  const auto& partitions = directory->layout.commit_log->state().partitions();
  Pacer pacer;
  for (auto next = partitions.begin(); next != partitions.end();) {
    const storage::PartitionId id = next->first;
    add_queue_usage(next->second, topics[next->second.identity->topic]);
    ++next;
    if (!pacer.due()) continue;
    co_await pacer.yield();
    if (store.failed()) co_return QueueUsages();
    next = partitions.upper_bound(id);
  }
  co_return topics;
}

}  // namespace braid::broker
