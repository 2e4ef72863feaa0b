// Roles of a Shard's partitions, and waiting for commits.
#include <utility>

#include "broker/partition/partition_errc.h"
#include "broker/partition/replication_hooks.h"
#include "broker/partition/shard.h"
#include "broker/runtime/wake.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

struct TimedCommitWait final : CommitWaiter, Deadline {
  explicit TimedCommitWait(boost::asio::io_context& loop) : wake(loop) {}

  void committed(const boost::system::error_code& error) override {
    outcome = error;
    wake.now();
  }
  void passed() override { wake.now(); }

  Wake wake;
  boost::system::error_code outcome = make_error_code(PartitionErrc::commit_timed_out);
};

}  // namespace

void Shard::replicate(ReplicationHooks& hooks, const storage::TopicId& local) {
  protocol::check(topics_.empty(), "replication begins before partitions are opened");
  replication_ = &hooks;
  local_topic_ = local;
  producer_keeper_.expect_truncation();
}

void Shard::set_status(Partition& partition, const ReplicaStatus& status) {
  const ReplicaStatus before = partition.status_;
  if (before == status) return;
  const bool is_new_epoch = before.epoch != status.epoch;
  const bool changes_role = is_new_epoch || before.role != status.role;
  // Those who hear of the old term's end must not be able to append.
  if (changes_role) partition.status_.role = ReplicaRole::kFollower;
  if (is_new_epoch || status.role == ReplicaRole::kFollower)
    partition.fail_commit_waiters(make_error_code(PartitionErrc::not_leader));
  if (changes_role && before.role == ReplicaRole::kLeader)
    for (LeadershipListener* const listener : listeners_) listener->leadership_lost(partition);

  partition.status_ = status;
  if (before.has_enough_replicas && !status.has_enough_replicas)
    partition.fail_commit_waiters(make_error_code(PartitionErrc::not_enough_replicas_after_append));
  if (changes_role && partition.is_writable())
    for (LeadershipListener* const listener : listeners_) listener->leadership_gained(partition);
  partition.changed();
}

void Shard::start_moved(Partition& partition) {
  partition.changed();
  if (partition.replica() != nullptr) replication_->start_moved(partition);
}

void Shard::await_commit(Partition& partition, storage::Offset end, CommitWaiter& waiter) {
  if (failed_) return waiter.committed(make_error_code(storage::StorageErrc::failed));
  partition.await_commit(end, waiter);
}

boost::asio::awaitable<protocol::Result<void>> Shard::committed(Partition& partition, storage::Offset end,
                                                                protocol::Instant deadline) {
  TimedCommitWait wait(lane_.loop());
  await_commit(partition, end, wait);
  deadlines_.add(wait, deadline);
  co_await wait.wake.wait();
  if (wait.outcome) co_return wait.outcome;
  co_return protocol::ok();
}

}  // namespace braid::broker
