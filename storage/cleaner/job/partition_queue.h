#pragma once

#include <map>
#include <utility>

#include "storage/cleaner/survey/survey.h"

namespace braid::storage {

/// The partitions that wait for a job, served round robin. The position in the round survives clear(), so a queue that
/// is refilled before it has drained starves no partition.
class PartitionQueue {
 public:
  bool empty() const { return waiting_.empty(); }
  void clear() { waiting_.clear(); }
  void put(const SurveyedPartition& partition) { waiting_.insert_or_assign(partition.id, partition); }

  /// The queue must not be empty.
  SurveyedPartition take() {
    const auto next = waiting_.upper_bound(last_);
    auto taken = waiting_.extract(next == waiting_.end() ? waiting_.begin() : next);
    last_ = taken.key();
    return std::move(taken.mapped());
  }

 private:
  std::map<PartitionId, SurveyedPartition> waiting_;
  PartitionId last_ = {};
};

}  // namespace braid::storage
