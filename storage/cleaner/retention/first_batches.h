#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/layout_space.h"

namespace braid::storage {

/// Remembers the oldest batch of each partition, so that a retention check reads nothing of one that is not due.
class FirstBatches {
 public:
  /// The batch at `start`, or null if it is unknown. Its end and its size may be too low, so it may seem due too early.
  const Span* find(const SurveyedPartition& partition, Offset start) const;
  void note(const SurveyedPartition& partition, Offset start, const Span& batch);
  /// On the lane. Notes the first batch of the span, which begins at or after `start`, if the store has its timestamp
  /// in memory.
  void recall(const LayoutSpace& layout, const SurveyedPartition& partition, Offset start, const Span& span);
  /// Bounds the entries of removed partitions.
  void limit_to(std::size_t partitions);

 private:
  struct Entry {
    Offset start;
    std::uint32_t generation = 0;
    std::uint32_t truncations = 0;
    Span batch;
  };

  std::unordered_map<PartitionId, Entry> entries_;
};

}  // namespace braid::storage
