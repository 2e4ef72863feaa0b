#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string_view>

#include "protocol/records/record_batch.h"
#include "storage/cleaner/cleaner_host.h"
#include "storage/cleaner/survey.h"
#include "storage/relocation/relocating_store.h"

namespace braid::storage {

/// Totals since startup.
struct CleanerCounters {
  std::int64_t rounds = 0;
  std::int64_t expired_bytes = 0;
  std::int64_t relocated_bytes = 0;
  std::int64_t compactions = 0;
  std::int64_t compaction_written_bytes = 0;
  std::int64_t errors = 0;
};

enum class ScanStep : std::uint8_t { kContinue, kStop };
constexpr ScanStep continue_if(bool condition) { return condition ? ScanStep::kContinue : ScanStep::kStop; }

/// Blocking access to the store from the cleaner's thread. Every call fails with operation_canceled during shutdown.
class StoreAccess {
 public:
  /// The store and the host must outlive this object.
  StoreAccess(RelocatingStore& cleaned, CleanerHost& broker) : store_(cleaned), host_(broker) {}

  /// Only for use in jobs on the lane, unless RelocatingStore says otherwise.
  RelocatingStore& store() { return store_; }
  CleanerHost& host() { return host_; }
  CleanerCounters& counters() { return counters_; }

  /// All partitions, including the catalog.
  Result<Survey> survey();
  /// On the lane. False if the partition has been removed or truncated.
  bool exists(const SurveyedPartition& partition) const;
  /// On the lane. Also false if its settings have changed: records are never deleted by outdated settings.
  bool is_current(const SurveyedPartition& partition) const;
  /// On the lane. Brings the entry and the spans up to date.
  void refresh(SurveyedPartition& partition) const;

  /// Calls `visit` for each batch of [from, end) until it returns kStop.
  using Visitor = std::function<Result<ScanStep>(const protocol::RecordBatch&)>;
  Result<void> scan(const SurveyedPartition& partition, Offset from, Offset end, const Visitor& visit);
  /// Calls `visit` on the lane for each index below `count`, in short jobs.
  Result<void> visit_each(std::size_t count, const std::function<void(std::size_t)>& visit);
  /// The same for a change, which is retried while the log has no space for it.
  Result<void> change_each(std::size_t count, const std::function<Result<LogPosition>(std::size_t)>& change);
  /// Waits until all changes, and all records that readers can see, are durable.
  Result<void> sync();
  /// Must precede the writing of segments. Also ensures that no crash can take back the surveyed records.
  Result<void> prepare_segments();

  void set_throttle(double bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  /// Pauses as long as the throttle requires for this much I/O.
  Result<void> throttle(std::size_t bytes);

  /// Confines an error to its partition: reports it unless a concurrent deletion caused it. Only shutdown is returned.
  Result<void> contain(const Result<void>& outcome, std::string_view activity, const SurveyedPartition& partition);
  /// The partition's directory may get files that are never committed.
  void sweep_later(const PartitionKey& key) { unswept_.insert(key); }
  /// Deletes the segment files that no durable catalog entry lists.
  Result<void> sweep();

 private:
  Result<ReadBatches> read(PartitionId partition, const ReadRequest& request);

  RelocatingStore& store_;
  CleanerHost& host_;
  CleanerCounters counters_;
  std::set<PartitionKey> unswept_;
  double bytes_per_second_ = 0;
  double owed_ms_ = 0;
};

bool is_shutdown(const boost::system::error_code& error);

}  // namespace braid::storage
