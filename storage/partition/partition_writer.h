#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_set>

#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/partition/catalog_writer.h"
#include "storage/partition/partition_options.h"
#include "storage/partition/write_budget.h"
#include "storage/partition/write_queue.h"
#include "storage/threads/background_work.h"
#include "storage/threads/concurrent_work.h"
#include "storage/threads/group_commit.h"

namespace braid::storage {

/// Performs the group commit of the log per partition: one vectored write per partition, then the fsyncs of all
/// modified segments in parallel. GroupCommit decides when. On a full disk it releases the space reserve, and if that
/// is not enough it waits and retries. Any other error is final. Thread-safe.
class PartitionWriter final : public ConcurrentWork {
 public:
  /// All of these must outlive the writer.
  struct Parts {
    FileSystem& files;
    const PartitionOptions& options;
    IoPool& pool;
    WriteQueue& queue;
    WriteBudget& budget;
    SpaceReserve& reserve;
    CatalogWriter& catalog;
  };
  explicit PartitionWriter(const Parts& parts) : parts_(parts), group_commit_(parts.options.bounds, LogPosition{0}) {}

  /// Records in the catalog that the store is open. This finds an exceeded quota before any batch is accepted.
  Result<void> start();

  // As in LogStore.
  Progress progress() const;
  void request_sync() { sync_wanted_ = true; }
  Result<Step> write_out(protocol::Instant now);
  std::optional<protocol::Instant> next_write_out() const;
  bool wants_write_out() const;

  /// Performs all queued operations on the calling thread. Fails with disk_full if some have to wait.
  Result<void> drain();
  /// Stops all further progress.
  void fail() { failed_ = true; }
  /// Whether a segment was rolled since the last call.
  bool take_rolled() { return rolled_.exchange(false); }

  void set_concurrent(bool enabled) override;
  bool wants_background_sync() const override { return background_sync_wanted_; }
  Result<void> background_sync() override;
  std::unique_ptr<Chore> next_allocation(protocol::Instant /*now*/) override { return nullptr; }

 private:
  enum class SyncReason : std::uint8_t { kAcknowledgement, kPeriodic };

  Result<void> write_queued();
  Result<void> write_with_reserves(WriteGroup& group);
  Result<void> write_group(WriteGroup& group);
  Result<void> write_partition(PartitionWrite& write);
  Result<void> sync_if_due(protocol::Instant now);
  Result<void> sync(SyncReason reason, std::int64_t position_min = INT64_MAX);
  Result<void> fail_on_error(const Result<void>& result);

  const Parts parts_;
  std::atomic<std::int64_t> written_{0};
  std::atomic<std::int64_t> synced_{0};
  std::atomic<std::int64_t> batches_at_sync_{0};  // WriteQueue::durable_batches() when the last fsync returned
  std::atomic<bool> failed_{false};
  std::atomic<bool> waits_for_space_{false};
  std::atomic<bool> sync_wanted_{false};
  std::atomic<bool> background_sync_wanted_{false};
  std::atomic<bool> rolled_{false};

  // The mutexes are taken in this order.
  mutable std::mutex write_mutex_;  // contended only when the lane truncates a partition
  std::list<WriteGroup> groups_;
  RunState run_state_ = RunState::kClosed;
  bool has_news_ = false;  // for the lane, which write_out() reports as Step::kWorked
  GroupCommit group_commit_;
  protocol::Instant retry_at_{};

  std::mutex sync_mutex_;  // held during a round of fsyncs

  std::mutex unsynced_mutex_;
  std::unordered_set<std::shared_ptr<Segment>> unsynced_;
};

}  // namespace braid::storage
