#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "storage/cleaner/survey/survey.h"

namespace braid::storage {

/// Remembers when the cleaner first saw records whose timestamps are missing or in the future, so that they age from
/// then. The history is kept in memory; across a restart, the catalog's age mark covers the oldest such records.
class ArrivalTimes {
 public:
  /// Records that were stored before `started_ms` count as having arrived then.
  explicit ArrivalTimes(std::int64_t started_ms) : started_ms_(started_ms) {}

  /// Notes the records that have arrived since the last call, and fills in each partition's arrival times.
  void update(Survey& survey, std::int64_t now_ms);

 private:
  struct History {
    std::uint32_t truncations = 0;
    std::vector<AgeMark> marks;
  };

  const std::int64_t started_ms_;
  std::unordered_map<PartitionId, History> histories_;
};

}  // namespace braid::storage
