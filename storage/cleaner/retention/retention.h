#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/retention/deletion_log.h"
#include "storage/cleaner/retention/first_batches.h"

namespace braid::storage {

/// Moves log starts by retention.ms and retention.bytes, and keeps partition sizes up to date. Both come from the
/// indexes. A check deletes the spans that are due as a whole, and searches only the partitions whose first batch may
/// be due, the latest first. The searches that do not fit into the round follow in steps. Every call updates the
/// survey.
class Retention final : public CleanerJob {
 public:
  explicit Retention(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "retention"; }
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t from_ms, std::int64_t to_ms) override;
  bool has_work() const override { return !waiting_.empty(); }
  Result<void> step(std::int64_t now_ms) override;
  /// The partitions that the latest check has not searched yet.
  std::int64_t late_partitions() const { return std::ssize(waiting_); }
  /// Finds the size of spans that were cut by DeleteRecords or before a restart. Sizes that retention.bytes depends on
  /// are found at once, and the others within an allowance that grows with uptime.
  Result<void> measure(Survey& survey, std::int64_t now_ms, std::int64_t uptime_ms);
  /// True if retention would delete the partition's first batch, or if that cannot be read.
  bool would_expire(const SurveyedPartition& partition, std::int64_t now_ms);

 private:
  struct Search;
  struct Measurement;
  /// What a check applies to one partition; see Expiry.
  struct Terms {
    RetentionStep step;
    Offset earlier_end;
    std::int64_t earlier_ms = 0;
  };
  using Checked = std::vector<std::pair<SurveyedPartition*, Terms>>;

  /// Records that batches without a timestamp, or with one after `now_ms`, exist now, for the sake of a restart.
  Result<void> mark_ages(Survey& survey, std::int64_t now_ms);
  Result<void> check(const CleanerRound& round);
  Result<void> expire(Checked checked, std::int64_t now_ms);
  Result<void> measure_span(Measurement& measurement, std::vector<StoreAccess::JointScan>& scans);
  /// Those whose next batch may be due, the latest first.
  Result<std::vector<Search*>> find_due(std::deque<Search>& searches);
  /// Continues the searches in the spans that they have reached. Returns those that have reached a further one.
  Result<std::vector<Search*>> advance(const std::vector<Search*>& searches);
  bool offer(Search& search, const Span& batch);
  /// Returns kRemains if the rest of the span has to be scanned.
  Result<Work> search_index(Search& search);
  /// Returns the partitions whose search has ended at a merged span. The deletion has split that span.
  Result<Checked> expire_once(const Checked& checked, std::int64_t now_ms);
  Result<void> delete_records(std::deque<Search>& searches);
  void note_ends(const Survey& survey, std::int64_t now_ms);

  StoreAccess& access_;
  std::int64_t allowance_bytes_ = kMeasuringBytesMax;
  std::int64_t measured_at_ms_ = 0;  // uptime
  FirstBatches first_batches_;
  std::deque<std::pair<SurveyedPartition, Terms>> waiting_;
  /// The time of the previous check, or of the first round, and where the partitions ended then.
  std::optional<std::int64_t> earlier_ms_;
  std::unordered_map<PartitionId, Offset> earlier_ends_;
  DeletionLog log_;
};

}  // namespace braid::storage
