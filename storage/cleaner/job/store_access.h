#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/records/record_batch.h"
#include "storage/cleaner/deadlines/segment_deadlines.h"
#include "storage/cleaner/job/blocked_compactions.h"
#include "storage/cleaner/job/cleaner_host.h"
#include "storage/cleaner/plan/relocation_plan.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/relocating_store.h"
#include "storage/relocation/span_index.h"

namespace braid::storage {

/// Totals since startup.
struct CleanerCounters {
  std::int64_t rounds = 0;
  std::int64_t expired_bytes = 0;
  std::int64_t relocated_bytes = 0;
  std::int64_t compactions = 0;
  std::int64_t compaction_written_bytes = 0;
  std::int64_t shrinking_written_bytes = 0;
  std::int64_t punched_files = 0;  // the CommitLog files that have been searched for holes
  std::int64_t errors = 0;
  std::int64_t surveyed_spans = 0;  // the cost of the rounds
};

enum class ScanStep : std::uint8_t { kContinue, kStop };
constexpr ScanStep continue_if(bool condition) { return condition ? ScanStep::kContinue : ScanStep::kStop; }

/// The outcome of one step of a longer job.
enum class Work : std::uint8_t { kRemains, kDone };
constexpr Work done_if(bool condition) { return condition ? Work::kDone : Work::kRemains; }

/// Blocking access to the store from the cleaner's thread. Every call fails with operation_canceled during shutdown.
class StoreAccess {
 public:
  /// The arguments must outlive this object.
  StoreAccess(RelocatingStore& cleaned, CleanerHost& broker, const protocol::Clock& clock)
      : store_(cleaned), host_(broker), clock_(clock) {}

  /// Only for use in jobs on the lane, unless RelocatingStore says otherwise.
  RelocatingStore& store() { return store_; }
  CleanerHost& host() { return host_; }
  CleanerCounters& counters() { return counters_; }
  BlockedCompactions& blocked_compactions() { return blocked_compactions_; }

  /// Brings a list of the CommitLog files up to date. A file that cannot be measured is left out, with an error.
  Result<void> update_shared_files(std::vector<SharedFile>& files);
  /// The next update measures this file again.
  void note_punched(LogPosition file) { punched_.insert(file); }
  /// All partitions, including the catalog. Until the next survey, spans are merged as choose_listed_files() decides
  /// for these files. Without files, none are merged.
  Result<Survey> survey(std::span<const SharedFile> files = {}, std::span<const LogPosition> wanted = {});
  /// On the lane. False if the partition has been removed or truncated.
  bool exists(const SurveyedPartition& partition) const;
  /// On the lane. Also false if its settings have changed: records are never deleted by outdated settings.
  bool is_current(const SurveyedPartition& partition) const;
  /// On the lane. Brings the entry and the spans up to date.
  void refresh(SurveyedPartition& partition) const;
  /// Refreshes the partition if it is current, and otherwise fails with stale_read.
  Result<void> refresh_if_current(SurveyedPartition& partition);
  /// On the lane. For one of the partition's spans; null if that is gone.
  std::unique_ptr<SpanIndex> open_index(const SurveyedPartition& partition, const Span& span) const {
    return exists(partition) ? store_.index_of(partition.id, partition.entry, span) : nullptr;
  }

  /// Calls `visit` for each batch of [from, end) until it returns kStop.
  using Visitor = std::function<Result<ScanStep>(const protocol::RecordBatch&)>;
  Result<void> scan(const SurveyedPartition& partition, Offset from, Offset end, const Visitor& visit);
  /// A scan that shares its reads with others, so that a part of the CommitLog is read once, in position order.
  struct JointScan {
    const SurveyedPartition* partition = nullptr;
    Offset from = {};
    Offset end = {};
    Visitor visit = {};
    std::size_t read_bytes = 0;
    std::function<void(const boost::system::error_code&)> on_error = {};
    std::size_t found_bytes = 0;  // by its last read
  };
  /// Advances each scan by one read, and removes those that have ended. Errors are handled as by contain().
  /// `sweep_bytes` is as in ReadBudget, and only for partitions in shared files.
  Result<void> advance_scans(std::vector<JointScan>& scans, std::string_view activity, std::size_t sweep_bytes = 0);
  /// Runs the scans to their ends, with reads that begin small and grow.
  Result<void> complete_scans(std::vector<JointScan> scans, std::string_view activity);

  /// Calls `visit` on the lane for each index below `count`, in short jobs.
  Result<void> visit_each(std::size_t count, const std::function<void(std::size_t)>& visit);
  /// The same for a change, which is retried while the log has no space for it.
  Result<void> change_each(std::size_t count, const std::function<Result<LogPosition>(std::size_t)>& change);
  /// Waits until all changes, and all records that readers can see, are durable.
  Result<void> sync();

  /// Measures the disk. The reserve is not filled in.
  DiskPressure disk_pressure();
  /// Derives the throttle and the range size from the settings and the disk. A new throttle applies at once.
  void configure(const CleanerSettings& settings);
  /// The size of a range of compaction, and the most that one step writes.
  std::int64_t range_bytes() const { return range_bytes_; }
  /// What a range would be on a large disk, as the memory allows.
  std::int64_t memory_bytes() const { return memory_bytes_; }

  /// A job accounts for its I/O with spend() and returns once the step is over. It does some work in every step.
  void begin_step();
  void spend(std::size_t bytes);
  bool step_is_over() const;
  /// While this is true, the next step has to wait in short calls of pause_for_throttle().
  bool is_throttled() const;
  Result<void> pause_for_throttle();

  /// Reports and counts an error. Only shutdown is returned.
  Result<void> contain(const Result<void>& outcome, std::string_view activity);
  /// Confines an error to its partition: reports it unless a concurrent deletion caused it. Only shutdown is returned.
  Result<void> contain(const Result<void>& outcome, std::string_view activity, const SurveyedPartition& partition);
  /// The partition's directory may get files that are never committed. Returns false if it may have some already.
  bool sweep_later(const PartitionKey& key) { return unswept_.insert(key).second; }
  /// Everything that was written since sweep_later() returned true has been committed.
  void skip_sweep(const PartitionKey& key) { unswept_.erase(key); }
  /// For SegmentReplacement, whose uncommitted files are needed beyond one step. The partition is swept only
  /// afterwards.
  void begin_replacement(const PartitionKey& key) {
    replacing_.insert(key);
    sweep_later(key);
  }
  void end_replacement(const PartitionKey& key) { replacing_.erase(key); }
  bool is_replacing(const PartitionKey& key) const { return replacing_.contains(key); }
  /// Continues the segments of `entry`, which must outlive the result.
  RelocatedWriter open_writer(const SurveyedPartition& partition, const RelocationEntry& entry, SegmentRolling rolling);
  const SegmentBudget& segment_budget() const { return segment_budget_; }
  void set_segment_budget(const SegmentBudget& budget) { segment_budget_ = budget; }
  /// Deletes the segment files that no durable catalog entry lists, and reports listed ones that are lost.
  Result<void> sweep();

 private:
  Result<ReadBatches> read(PartitionId partition, const ReadRequest& request);
  Result<void> report_lost(const PartitionKey& key, std::span<const Offset> offsets);

  RelocatingStore& store_;
  CleanerHost& host_;
  const protocol::Clock& clock_;
  CleanerCounters counters_;
  BlockedCompactions blocked_compactions_{clock_};
  std::set<PartitionKey> unswept_;
  std::set<PartitionKey> replacing_;
  std::set<LogPosition> punched_;
  SegmentBudget segment_budget_;
  ListedFiles listed_;
  std::int64_t surveyed_spans_max_ = 0;
  std::optional<FilePosition> damage_;  // of the last failed read
  std::size_t partition_count_ = 0;     // in the last survey
  std::size_t growing_count_ = 0;       // of those, the ones that are large enough to need new files soon
  std::int64_t range_bytes_ = 0;
  std::int64_t memory_bytes_ = 0;
  std::int64_t step_bytes_ = 0;
  protocol::Instant step_end_ = {};
  double bytes_per_second_ = 0;
  double owed_ms_ = 0;
};

bool is_shutdown(const boost::system::error_code& error);

}  // namespace braid::storage
