#pragma once

#include <cstddef>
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

/// A Produce response that waits until its batches are durable, like Kafka's DelayedProduce. Each partition succeeds or
/// fails on its own: one with synchronous followers waits for its high watermark, and any other for the local log. A
/// single broker is the case without followers. The response is sent as soon as every partition has its result, so an
/// error never waits for the disk. The request's frame is not kept. Lane only.
class PendingProduce final : public PendingOperation, private AckWaiter, private Deadline {
 public:
  /// Call it in the job that appended the batches. At the deadline, partitions that still wait get REQUEST_TIMED_OUT,
  /// although their records may yet become durable.
  static void start(Node& node, ProduceResults results, std::span<const ProduceBatch> batches,
                    const ProduceAppender& appender, std::optional<protocol::Instant> deadline);

  /// Use start().
  PendingProduce(Node& node, ProduceResults results, std::span<const ProduceBatch> batches, int local_waits);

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
  void give_up(protocol::ErrorCode error);
  void finish_if_done();

  Node& node_;
  ProduceResults results_;
  protocol::RecycledVector<PartitionWait> waits_;
  std::size_t unresolved_count_;
  int local_waits_left_;  // these cannot be cancelled, so the object outlives an early response
  bool has_responded_ = false;
};

}  // namespace braid::broker
