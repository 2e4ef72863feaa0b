#pragma once

#include <boost/intrusive/list.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>

#include "broker/api/data/produce_batch.h"
#include "broker/api/data/produce_results.h"
#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "broker/partition/partition.h"
#include "broker/partition/pending_operations.h"
#include "broker/partition/produce_appender.h"
#include "broker/partition/replica_role.h"
#include "protocol/base/clock.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// How long the error of a batch that a new leader may have can wait for the commits of other partitions. It is
/// long enough for a healthy commit, and too short for the producer to find the new leader and send five more batches.
inline constexpr std::chrono::milliseconds kErrorDelayMax{20};

using ProduceBacklogHook = boost::intrusive::list_base_hook<boost::intrusive::tag<ProduceBacklog>,
                                                            boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

/// A Produce response that waits until its batches are durable, like Kafka's DelayedProduce. Each partition succeeds or
/// fails on its own: one with synchronous followers waits for its high watermark, and any other for the local log. A
/// single broker is the case without followers. The response is sent as soon as every partition has its result, so an
/// error never waits for its own partition's disk. The request's frame is not kept. Lane only.
///
/// A producer that learns of a new leader elsewhere keeps writing to it, and a leader remembers only five batches. A
/// late retry of a batch that it has replicated would be out of order. So an error after the append, and
/// NOT_LEADER_OR_FOLLOWER for what may be a retry, shortens the deadline of its request, and of the earlier ones on the
/// connection, whose responses must be sent first. That is done only for idempotent producers, because a timeout makes
/// others write duplicates.
class PendingProduce final : public PendingOperation, public ProduceBacklogHook, private AckWaiter, private Deadline {
 public:
  /// Call it in the job that appended the batches. At the deadline, partitions that still wait get REQUEST_TIMED_OUT,
  /// although their records may yet become durable.
  static void start(Node& node, ProduceResults results, std::span<const ProduceBatch> batches,
                    const ProduceAppender& appender, std::optional<protocol::Instant> deadline,
                    std::shared_ptr<ProduceBacklog> backlog);

  /// Use start().
  PendingProduce(Node& node, ProduceResults results, std::span<const ProduceBatch> batches, int local_waits);
  /// Leaves the backlog first, which the connection's thread may destroy afterwards.
  ~PendingProduce() override { ProduceBacklogHook::unlink(); }

 private:
  /// The wait of one appended batch.
  struct PartitionWait final : CommitWaiter, Follower {
    void committed(const boost::system::error_code& error) override;
    void partition_changed(std::size_t bytes) override;
    void partition_removed() override;

    PendingProduce* owner = nullptr;
    PartitionProduceResult* result = nullptr;  // null once the result is final
    const Partition* partition = nullptr;      // valid while this object follows it
    bool needs_replicas = false;
    bool needs_local_log = false;
  };

  void acknowledged(bool reached) override;
  void disk_is_full() override;
  void passed() override;

  void resolve(PartitionWait& wait, protocol::ErrorCode error);
  void expedite_response();
  void give_up(protocol::ErrorCode error);
  void finish_if_done();

  Node& node_;
  std::shared_ptr<ProduceBacklog> backlog_;
  ProduceResults results_;
  protocol::RecycledVector<PartitionWait> waits_;
  std::size_t unresolved_count_;
  int local_waits_left_;  // these cannot be cancelled, so the object outlives an early response
  bool has_responded_ = false;
};

/// The requests of an idempotent producer on one connection that still wait with their own deadline, oldest first. The
/// connection creates it, and only the lane uses it.
struct ProduceBacklog {
  boost::intrusive::list<PendingProduce, boost::intrusive::base_hook<ProduceBacklogHook>,
                         boost::intrusive::constant_time_size<false>>
      requests;
};

}  // namespace braid::broker
