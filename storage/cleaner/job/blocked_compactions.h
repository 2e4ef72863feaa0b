#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <utility>

#include "protocol/base/clock.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/types.h"

namespace braid::storage {

/// The partitions whose compaction waits at damaged records. Used on the cleaner's thread.
class BlockedCompactions {
 public:
  /// The clock must outlive this object.
  explicit BlockedCompactions(const protocol::Clock& clock) : clock_(clock) {}

  /// Whether this damage was noted so recently that it need not be logged again.
  bool is_recent(PartitionId partition, Offset damaged) const {
    constexpr std::chrono::minutes kLogInterval{10};  // one damaged file can block thousands of partitions
    const auto found = blocks_.find(partition);
    return found != blocks_.end() && found->second.damaged == damaged &&
           clock_.now() - found->second.noted_at < kLogInterval;
  }
  void note(PartitionId partition, Offset damaged) { blocks_[partition] = {damaged, clock_.now()}; }
  void forget(PartitionId partition) { blocks_.erase(partition); }
  /// Forgets the partitions that are gone or no longer compacted.
  void keep_compacted(const Survey& survey) {
    std::map<PartitionId, Block> known = std::exchange(blocks_, {});
    for (const SurveyedPartition& partition : survey)
      if (partition.policy.compacts) blocks_.insert(known.extract(partition.id));
  }
  void clear() { blocks_.clear(); }
  std::int64_t count() const { return std::ssize(blocks_); }

 private:
  struct Block {
    Offset damaged = {};
    protocol::Instant noted_at = {};
  };

  const protocol::Clock& clock_;
  std::map<PartitionId, Block> blocks_;
};

}  // namespace braid::storage
