#pragma once

#include <cstdint>
#include <memory>
#include <vector>

namespace braid::broker {

struct PartitionImage;
struct PartitionState;

/// The partitions of one topic, by index. Copies share their chunks and partitions in the same state share one image,
/// so a partition takes 16 bytes and a change copies one chunk. Unshared chunks are changed in place: whoever publishes
/// a table to other threads must keep that copy until it publishes the next one.
class PartitionTable {
 public:
  using Pointer = std::shared_ptr<const PartitionImage>;

  bool empty() const { return chunks_.empty(); }
  /// These return null for any index that was not set.
  const Pointer& image(std::int32_t index) const;
  const PartitionState* find(std::int32_t index) const;
  std::shared_ptr<const PartitionState> share(std::int32_t index) const;

  /// `index` is not negative.
  void set(std::int32_t index, Pointer partition);
  /// The indexes of this table whose value differs in `before`, ascending. Shared chunks are not searched.
  std::vector<std::int32_t> changed_since(const PartitionTable& before) const;

 private:
  using Chunk = std::vector<Pointer>;
  std::vector<std::shared_ptr<Chunk>> chunks_;
};

}  // namespace braid::broker
