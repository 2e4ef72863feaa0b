#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "broker/runtime/trigger.h"
#include "broker/tiering/service/follower_checks.h"
#include "broker/tiering/service/partition_tasks.h"
#include "broker/tiering/service/store_check.h"
#include "storage/cleaner/retention/deletion_log.h"

namespace braid::broker {

/// Drives the TieringMachines of the partitions that this broker leads. Each round commits the finished tasks together,
/// and then looks at every partition. Without a tiered replica it sleeps. Lane only.
class TieredPartitions final : private LeadershipListener {
 public:
  /// The arguments must outlive this object. Without an object store `check` is null, and no task starts.
  TieredPartitions(TieringContext& context, const StoreCheck* check)
      : context_(context), check_(check), work_(context.lane.loop()) {}

  void start();
  void metadata_changed(const MetadataChange& change);
  /// Adds the topics that follow `after`, as many as fit into one turn of the lane. Returns the last one unless it is
  /// done.
  std::optional<protocol::Uuid> add_to(TieringStatus& status, std::optional<protocol::Uuid> after) const;

 private:
  using Pointer = std::shared_ptr<TieredPartition>;
  using Task = TieringMachine::Task;
  struct Topic {
    std::vector<Pointer> partitions = {};  // by index; null unless this broker leads it
    std::shared_ptr<RemoteWriteCounters> counters = std::make_shared<RemoteWriteCounters>();
    bool has_announced_expiry = false;
  };
  struct TaskQueue {
    std::deque<Pointer> waiting;
    std::size_t running = 0;
  };
  /// What the partitions in one data directory have in common during a round.
  struct Disk {
    bool is_nearly_full = false;
    bool holds_retention = false;
    bool is_full = false;
    std::shared_ptr<ExpiryApprovals> approvals = {};
    std::int64_t grace_left_ms = 0;
  };

  void leadership_gained(Partition& partition) override;
  void leadership_lost(Partition& partition) override;
  void retire(Pointer& tiered);

  boost::asio::awaitable<void> run();
  /// Waits for the next round, and commits what finishes meanwhile.
  boost::asio::awaitable<void> pause(std::int64_t interval_ms);
  boost::asio::awaitable<void> commit();
  /// Commits the first of `waiting` that fit into one decision, and removes them. Returns false after a failure.
  boost::asio::awaitable<bool> commit_some(std::span<const Pointer>& waiting);
  void decide(TieringDecision& decision, TieredPartition& tiered) const;
  void finish_commit(TieredPartition& tiered);
  /// Returns how many tiered partitions this broker hosts.
  boost::asio::awaitable<std::int64_t> scan();
  void sample_disks();
  Pointer& follow(Topic& topic, const TopicImage& image, Partition& partition);
  /// During a grace period, warns once about a topic whose remote records will have expired at its end.
  void announce_expiry(Topic& topic, const TopicImage& image, const Partition& partition) const;
  void visit(const TopicImage& topic, const Pointer& tiered);
  TieringFacts facts_of(const TopicImage& topic, const Partition& partition) const;
  void await_commit(const Pointer& tiered);
  Disk disk_of(const Partition& partition) const;
  TaskQueue& queue_of(Task task) { return task == Task::kUpdate || task == Task::kRepair ? updates_ : sweeps_; }
  void start_tasks(TaskQueue& queue);
  boost::asio::awaitable<void> begin_task(Task task, const Pointer& tiered, const TieringFacts& facts,
                                          std::string folder);

  TieringContext& context_;
  const StoreCheck* const check_;
  Trigger work_;
  FollowerChecks followers_{context_};
  bool sleeps_ = false;
  bool has_failed_update_ = false;  // these two are of the last round
  bool has_failed_deletion_ = false;
  std::shared_ptr<const MetadataImage> image_;  // durable
  std::map<protocol::Uuid, Topic> topics_;
  std::vector<Disk> disks_;  // by HostedStore::index()
  TaskQueue updates_;
  TaskQueue sweeps_;
  std::set<Pointer> to_commit_;
  std::map<protocol::Uuid, EndedGeneration> abandoned_;  // generations in which a retired partition was writing
  protocol::Instant commit_at_;
  storage::DeletionLog deletions_;
};

}  // namespace braid::broker
