#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "protocol/records/record_batch.h"
#include "storage/cleaner/policy.h"
#include "storage/relocation/relocation_entry.h"
#include "storage/relocation/span.h"

namespace braid::storage {

/// A copy of what the cleaner needs to know about one partition.
struct SurveyedPartition {
  PartitionId id = {};
  std::string topic_name = {};
  bool internal = false;
  bool applies_retention = true;
  CleaningPolicy configured = {};
  CleaningPolicy policy = {};  // as configured, less what is on hold
  Offset stable_end = {};
  std::uint32_t truncations = 0;
  RelocationEntry entry = {};
  std::vector<Span> spans = {};

  /// "topic-partition", for messages.
  std::string name() const;
  std::int64_t live_bytes() const;
  /// The time from which the age of records counts, given their end offset and their greatest timestamp.
  std::int64_t age_from_ms(Offset end, std::int64_t timestamp_max, std::int64_t now_ms) const;
};

using Survey = std::vector<SurveyedPartition>;

/// Follows batches that are read in order from the beginning of a span, to know the Cut after the last one.
class CutTracker {
 public:
  /// The spans must outlive this object.
  CutTracker(std::span<const Span> spans, Offset from) : spans_(spans), cut_{.offset = from} {}
  void pass(const protocol::RecordBatch& batch);
  const Cut& cut() const { return cut_; }

 private:
  std::span<const Span> spans_;
  std::int64_t passed_bytes_ = 0;  // in the first of spans_
  Cut cut_;
};

}  // namespace braid::storage
