#include "broker/cluster/model/partition_table.h"

#include <cstddef>
#include <utility>

#include "broker/cluster/model/partition_image.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// About the square root of a large topic's partition count: a change copies one chunk and the list of chunks.
constexpr std::size_t kChunkPartitions = 128;

}  // namespace

const PartitionTable::Pointer& PartitionTable::image(std::int32_t index) const {
  static const Pointer kNone;
  const auto at = static_cast<std::size_t>(index);
  if (index < 0 || at / kChunkPartitions >= chunks_.size()) return kNone;
  const Chunk& chunk = *chunks_[at / kChunkPartitions];
  return at % kChunkPartitions < chunk.size() ? chunk[at % kChunkPartitions] : kNone;
}

const PartitionState* PartitionTable::find(std::int32_t index) const {
  const Pointer& partition = image(index);
  return partition == nullptr ? nullptr : &partition->state;
}

std::shared_ptr<const PartitionState> PartitionTable::share(std::int32_t index) const {
  return {image(index), find(index)};
}

void PartitionTable::set(std::int32_t index, Pointer partition) {
  protocol::check(index >= 0, "a partition index is not negative");
  const auto at = static_cast<std::size_t>(index);
  while (chunks_.size() <= at / kChunkPartitions) chunks_.push_back(std::make_shared<Chunk>());
  std::shared_ptr<Chunk>& chunk = chunks_[at / kChunkPartitions];
  if (chunk.use_count() > 1) chunk = std::make_shared<Chunk>(*chunk);
  if (chunk->size() <= at % kChunkPartitions) chunk->resize(at % kChunkPartitions + 1);
  (*chunk)[at % kChunkPartitions] = std::move(partition);
}

std::vector<std::int32_t> PartitionTable::changed_since(const PartitionTable& before) const {
  std::vector<std::int32_t> indexes;
  for (std::size_t number = 0; number < chunks_.size(); ++number) {
    if (number < before.chunks_.size() && before.chunks_[number] == chunks_[number]) continue;
    auto index = static_cast<std::int32_t>(number * kChunkPartitions);
    for (const Pointer& current : *chunks_[number]) {
      const Pointer& previous = before.image(index);
      if (current != nullptr && current != previous && (previous == nullptr || *current != *previous))
        indexes.push_back(index);
      ++index;
    }
  }
  return indexes;
}

}  // namespace braid::broker
