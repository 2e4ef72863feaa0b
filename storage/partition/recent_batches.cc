#include "storage/partition/recent_batches.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/records/record_batch.h"
#include "storage/partition/limits.h"

namespace braid::storage {
namespace {

std::shared_ptr<std::byte> allocate_block(std::size_t size) {
  return {static_cast<std::byte*>(protocol::take_recycled(size)),
          [size](std::byte* block) { protocol::give_recycled(block, size); }};
}

}  // namespace

std::shared_ptr<std::byte> RecentBatches::allocate(std::size_t size) {
  if (size > kBatchBlockBytes / 4) return allocate_block(size);
  if (block_ == nullptr || block_used_ + size > kBatchBlockBytes) {
    block_ = allocate_block(kBatchBlockBytes);
    block_used_ = 0;
  }
  return {block_, block_.get() + std::exchange(block_used_, block_used_ + size)};
}

BufferedBatch RecentBatches::copy(const Batch& batch, Offset base) {
  std::shared_ptr<std::byte> data = allocate(batch.bytes.size());
  const protocol::MutableBytes bytes(data.get(), batch.bytes.size());
  std::memcpy(bytes.data(), batch.bytes.data(), bytes.size());
  protocol::stamp(bytes, base.value, batch.epoch.value);
  return {std::move(data), bytes.size(), base, Offset{protocol::RecordBatch(bytes).next_offset()}};
}

void RecentBatches::add(PartitionId partition, const BufferedBatch& batch, LogPosition position) {
  entries_.push_back({batch, partition, position});
  bytes_ += batch.size + kBufferedEntryBytes;
  auto& ring = partitions_[partition];
  if (ring.full()) ring.set_capacity(2 * ring.size() + 2);
  ring.push_back(&entries_.back().batch);
}

void RecentBatches::evict(LogPosition written) {
  for (; bytes_ > bytes_max_ && entries_.front().position <= written; entries_.pop_front()) {
    const Entry& oldest = entries_.front();
    bytes_ -= oldest.batch.size + kBufferedEntryBytes;
    const auto found = partitions_.find(oldest.partition);
    if (found == partitions_.end() || found->second.front() != &oldest.batch) continue;
    auto& ring = found->second;
    ring.pop_front();
    if (ring.empty()) {
      partitions_.erase(found);
    } else if (ring.size() < ring.capacity() / 8) {
      ring.set_capacity(2 * ring.size());
    }
  }
}

void RecentBatches::truncate(PartitionId partition, Offset end) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  auto& ring = found->second;
  while (!ring.empty() && ring.back()->end > end) ring.pop_back();
  if (ring.empty()) partitions_.erase(found);
}

protocol::RecycledVector<BufferedBatch> RecentBatches::find(PartitionId partition, const ReadRequest& request) const {
  protocol::RecycledVector<BufferedBatch> batches;
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.front()->base > request.from) return batches;
  const auto& ring = found->second;
  auto next = std::partition_point(ring.begin(), ring.end(),
                                   [&](const BufferedBatch* batch) { return batch->end <= request.from; });
  for (std::size_t bytes = 0; next != ring.end() && (*next)->base < request.end; ++next) {
    bytes += (*next)->size;
    if (!batches.empty() && bytes > request.bytes_max) break;
    batches.push_back(**next);
  }
  return batches;
}

}  // namespace braid::storage
