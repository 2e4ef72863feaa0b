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

void add_queue_usage(const storage::ShardPartition& partition, QueueUsages& topics) {
  add_queue_usage(partition, topics[partition.identity->topic]);
}

template <class Usage>
boost::asio::awaitable<Usage> add_up_queues(const HostedStore& store) {
  Usage usage{};
  const DataDirectory* const directory = store.failed() ? nullptr : store.parts().directory;
  if (directory == nullptr || directory->queue_formats() == nullptr) co_return usage;
  const auto& partitions = directory->layout.commit_log->state().partitions();
  Pacer pacer;
  for (auto next = partitions.begin(); next != partitions.end();) {
    const storage::PartitionId id = next->first;
    add_queue_usage(next->second, usage);
    ++next;
    if (!pacer.due()) continue;
    co_await pacer.yield();
    if (store.failed()) co_return Usage{};
    next = partitions.upper_bound(id);
  }
  co_return usage;
}

}  // namespace

boost::asio::awaitable<QueueUsages> measure_queues(const HostedStore& store) {
  return add_up_queues<QueueUsages>(store);
}

boost::asio::awaitable<storage::QueueUsage> measure_all_queues(const HostedStore& store) {
  return add_up_queues<storage::QueueUsage>(store);
}

}  // namespace braid::broker
