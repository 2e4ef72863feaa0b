#include "storage/commitlog/maintenance/tag_backfill.h"

#include <algorithm>
#include <utility>

#include "storage/errors.h"
#include "storage/index/limits.h"

namespace braid::storage {

ShardPartition* TagBackfill::find(const TopicId& topic, QueueId queue) const {
  const auto id = state_.find(topic, queue);
  return id ? state_.partition(*id) : nullptr;
}

OffsetSpan TagBackfill::offsets(const TopicId& topic, QueueId queue) const {
  const ShardPartition* const partition = find(topic, queue);
  return partition == nullptr ? OffsetSpan{} : OffsetSpan{partition->queue.begin(), partition->queue.end()};
}

bool TagBackfill::stores_hashes(const TopicId& topic, QueueId queue) const {
  const ShardPartition* const partition = find(topic, queue);
  return partition != nullptr && partition->identity->queue_format.load() == QueueFormat::kRocketMq;
}

QueueTags::Read TagBackfill::plan_read(const TopicId& topic, QueueId queue, OffsetSpan span) {
  const ShardPartition& partition = *find(topic, queue);
  const Offset files_end = std::clamp(partition.queue.written_end(), span.begin, span.end);
  return [&files = queues_, identity = partition.identity, in_files = OffsetSpan{span.begin, files_end},
          in_memory = partition.queue.copy_tags(files_end, span.end)] -> Result<std::vector<std::int64_t>> {
    std::vector<QueueUnit> units(in_files.size());
    TRY_DO(files.read(identity->queue_name(), in_files.begin, units));
    std::vector<std::int64_t> hashes(units.size() + in_memory.size());
    std::ranges::copy(in_memory, std::ranges::transform(units, hashes.begin(), &QueueUnit::tag_hash).out);
    return hashes;
  };
}

void TagBackfill::rewrite(const TopicId& topic, QueueId queue, Offset first, std::vector<std::int64_t> hashes) {
  const ShardPartition* const partition = find(topic, queue);
  if (partition == nullptr) return;
  backlog_ += hashes.size();
  waiting_.push_back({partition->identity, partition->identity->generation.load(), first, std::move(hashes)});
}

std::unique_ptr<StoreChore> TagBackfill::next_chore() {
  std::vector<Rewrite> in_files;
  std::size_t count = 0;
  for (; !waiting_.empty() && count < kTagsRewrittenAtOnceMax; waiting_.pop_front()) {
    Rewrite& next = waiting_.front();
    ShardPartition* const partition = find(next.identity->topic, next.identity->queue);
    if (partition != nullptr && partition->queue.is_taken()) break;  // its old hashes are on their way to the files
    count += next.hashes.size();
    if (partition == nullptr || next.generation != next.identity->generation.load()) continue;
    if (next.identity->queue_format.load() == QueueFormat::kCompact) continue;
    ConsumeQueue& queue = partition->queue;
    const std::size_t waiting_before = queue.waiting_bytes();
    queue.retag(next.first, next.hashes);
    write_out_.grown(*partition, waiting_before, 0);
    next.hashes.resize(std::min(next.hashes.size(), OffsetSpan{next.first, queue.written_end()}.size()));
    in_files.push_back(std::move(next));
  }
  if (count == 0) return nullptr;
  auto chore = std::make_unique<FunctionChore>([&queues = queues_, rewrites = std::move(in_files)] -> Result<void> {
    for (const Rewrite& each : rewrites) {
      const auto written = queues.write_tags(each.identity->queue_name(), each.first, each.hashes);
      // Readers have a corrupt queue rebuilt, and its hashes are then backfilled again.
      if (written.has_error() && written.error() != make_error_code(StorageErrc::corrupt)) return written;
    }
    return protocol::ok();
  });
  chore->then([this, count](bool /*disk_full*/) { backlog_ -= count; });
  return chore;
}

}  // namespace braid::storage
