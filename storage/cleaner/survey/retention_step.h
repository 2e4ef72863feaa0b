#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/cleaner/survey/policy.h"

namespace braid::storage {

/// How far a partition's oldest batch must be beyond retention.ms or retention.bytes before the log start moves. The
/// step then deletes all that has expired. In between, a group that was reset to the log start finds its offset valid.
struct RetentionStep {
  std::int64_t ms = 0;
  std::int64_t bytes = 0;
};

constexpr RetentionStep retention_step(const CleaningPolicy& policy) {
  constexpr std::int64_t kStepsPerRetention = 16;
  const auto step_of = [](std::int64_t limit, std::int64_t segment) {
    return std::max<std::int64_t>(std::min(limit / kStepsPerRetention, segment / 2), 0);
  };
  return {step_of(policy.retention.ms, policy.segment_ms), step_of(policy.retention.bytes, policy.segment_bytes)};
}

/// How long a record may stay on the disk after its deletion, or INT64_MAX. segment.ms counts from the record's expiry,
/// which can be a step earlier, whatever then deletes the record.
constexpr std::int64_t erasure_ms(const CleaningPolicy& policy) {
  return policy.segment_ms == INT64_MAX ? INT64_MAX : policy.segment_ms - retention_step(policy).ms;
}

/// How long a file that partitions share may be written to, if retention is to empty it by its deadline. That deadline
/// can be a step early, and the last deletion a step late. With the longest steps, only half a step is allowed for.
constexpr std::int64_t shared_file_span_ms(const CleaningPolicy& policy) {
  return std::max(policy.segment_ms - 2 * retention_step(policy).ms, policy.segment_ms / 4) - policy.segment_ms / 16;
}

}  // namespace braid::storage
