#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include <chrono>
#include "broker/directories/placement/replica_mover.h"
#include "broker/logging/log_rate.h"
#include "broker/metadata/service/metadata_log.h"
#include "broker/partition/partition_registry.h"
#include "storage/cleaner/cleaner.h"

namespace braid::broker {

class ExpiryApprovals;

/// Runs the cleaner of one store on a thread of its own and connects it to the broker's topics and configuration.
/// Created, used and destroyed on the lane's thread; the destructor interrupts the current round.
class LogCleaner final : private storage::CleanerHost {
 public:
  /// The references must outlive this object. The metadata must have been loaded. `rewrite_internal` appends the live
  /// records of a store's internal partitions again.
  LogCleaner(PartitionRegistry& registry, MetadataLog& metadata, const ReplicaMover& mover, HostedStore& store,
             std::function<void(const HostedStore&)> rewrite_internal);
  ~LogCleaner() override;

  std::shared_ptr<const storage::CleanerStatus> status() const { return cleaner_.status(); }
  bool is_holding() const { return cleaner_.is_holding(); }
  /// Whether more than kEagerDiskPercent of the disk is used. It is measured only while some topic is tiered.
  bool disk_is_nearly_full() const { return is_nearly_full_; }
  const std::shared_ptr<ExpiryApprovals>& approvals() const { return approvals_; }

 private:
  /// Shared with the posted job, which may still be queued when this object is gone.
  struct Signals {
    std::mutex mutex;
    std::condition_variable changed;
    bool job_done = false;
    bool stopping = false;
  };

  /// Null unless the partition is served from this store.
  Partition* find(const storage::PartitionKey& key) const;
  Cleanable tiered_cleanable(const Partition& partition, storage::Offset stable_end) const;
  void measure_disk();
  protocol::Result<void> on_lane(const std::function<void()>& job) override;
  protocol::Result<void> pause(std::int64_t duration_ms) override;
  void report(Severity severity, const std::string& message) override;
  storage::CleanerSettings settings() override;
  storage::AgeClock& ages() override { return lane_.ages(); }
  std::optional<Cleanable> cleanable(const storage::PartitionKey& key) override;
  bool is_rewritable(const storage::PartitionKey& key) override;
  std::optional<storage::CleaningPolicy> topic_policy(const storage::PartitionKey& key) override;
  storage::CompactionConstraints constraints(const storage::PartitionKey& key, storage::Offset begin,
                                             storage::Offset end) override;
  bool may_expire(const storage::PartitionKey& key, storage::Offset end) override;
  void keep_producers(const storage::PartitionKey& key, storage::Offset end) override;
  void compacted(const storage::PartitionKey& key, storage::Offset end) override;
  void start_moved(const storage::PartitionKey& key) override;
  void rewrite_internal_topics() override { rewrite_internal_(store_); }

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MetadataLog& metadata_;
  const ReplicaMover& mover_;
  HostedStore& store_;
  const std::string path_;
  const std::function<void(const HostedStore&)> rewrite_internal_;
  const std::shared_ptr<Signals> signals_ = std::make_shared<Signals>();
  const std::shared_ptr<ExpiryApprovals> approvals_;
  std::chrono::milliseconds retention_interval_{0};
  LogRate error_rate_;
  std::atomic<bool> has_tiered_topics_{false};
  std::atomic<bool> is_nearly_full_{false};
  storage::Cleaner cleaner_;
  std::thread thread_;
};

}  // namespace braid::broker
