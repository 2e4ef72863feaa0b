#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/retention/deletion_log.h"

namespace braid::storage {

/// Moves log starts by retention.ms and retention.bytes, and keeps partition sizes up to date. Both come from the
/// indexes, and a check always completes. Every call updates the survey.
class Retention final : public CleanerJob {
 public:
  explicit Retention(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "retention"; }
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) override { earlier_ms_.reset(); }
  /// Finds the size of spans that were cut by DeleteRecords or before a restart. Sizes that retention.bytes depends on
  /// are found at once, and the others within an allowance that grows with uptime.
  Result<void> measure(Survey& survey, std::int64_t now_ms, std::int64_t uptime_ms);
  /// True if retention would delete the partition's first batch, or if that cannot be read.
  bool would_expire(const SurveyedPartition& partition, std::int64_t now_ms);

 private:
  struct Search;
  struct Measurement;
  /// The first batch that retention has found not to be due. It saves reading that header in each check.
  struct FirstBatch {
    Offset start;
    std::uint32_t generation = 0;
    std::uint32_t truncations = 0;
    Span batch;
  };

  /// Records that batches without a timestamp, or with one after `now_ms`, exist now, for the sake of a restart.
  Result<void> mark_ages(Survey& survey, std::int64_t now_ms);
  Result<void> expire(const CleanerRound& round);
  Result<void> measure_span(Measurement& measurement, std::vector<StoreAccess::JointScan>& scans);
  /// Continues the searches in the spans that they have reached. Returns those that have reached a further one.
  Result<std::vector<Search*>> advance(const std::vector<Search*>& searches, const CleanerRound& round);
  /// The batch at the search's cut, if an earlier check has left it there.
  const Span* find_first_batch(const Search& search) const;
  bool offer(Search& search, const Span& batch);
  /// Returns kRemains if the rest of the span has to be scanned.
  Result<Work> search_index(Search& search);
  /// Leaves in the list the partitions whose search has ended at a merged span. The deletion has split that span.
  Result<void> expire_once(std::vector<SurveyedPartition*>& unfinished, const CleanerRound& round, bool continues_step);
  Result<void> delete_records(std::deque<Search>& searches);
  void note_ends(const Survey& survey, std::int64_t now_ms);

  StoreAccess& access_;
  std::int64_t allowance_bytes_ = kMeasuringBytesMax;
  std::int64_t measured_at_ms_ = 0;  // uptime
  std::unordered_map<PartitionId, FirstBatch> first_batches_;
  /// The time of the previous check, or of the first round, and where the partitions ended then.
  std::optional<std::int64_t> earlier_ms_;
  std::unordered_map<PartitionId, Offset> earlier_ends_;
  DeletionLog log_;
};

}  // namespace braid::storage
