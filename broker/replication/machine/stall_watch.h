#pragma once

#include <chrono>

#include "broker/replication/machine/log_latency.h"
#include "broker/replication/machine/replica_table.h"

namespace braid::broker {

/// Tells a stall of this broker's disk from one of all disks, as on shared storage. A stall counts as shared while
/// every other broker reports one too. A broker that is idle when a peer stalls probes its own disk, so that it has
/// something to report. One that does not probe never reports a stall, so the stalled broker then gives way as if it
/// were alone.
class StallWatch {
 public:
  /// The context must outlive this object.
  explicit StallWatch(ReplicatorContext& context) : context_(context) {}

  /// See Replicator::report_stall().
  void report(std::chrono::nanoseconds stall) { stall_ = stall; }
  void probe_finished() { probes_.reached = probes_.awaited; }
  /// Call it in each flush, with the time since the previous one.
  void advance(std::chrono::nanoseconds elapsed);

  /// The waits of the logs, together with the stall and the probes.
  DiskLatencies latencies() const;
  /// See ReplicatorHealth::stalls_alone.
  bool stalls_alone() const { return stalls_alone_; }

 private:
  /// Whether the latencies show a long wait, and no fsync that has ended within `quiet`.
  bool shows_stall(const DiskLatencies& latencies, std::chrono::nanoseconds quiet) const;
  void compare_with_peers();

  ReplicatorContext& context_;
  std::chrono::nanoseconds stall_{0};
  LogLatency::Sample probes_;  // its positions count the finished and the started probes
  LogLatency probe_latency_;
  protocol::Instant shared_at_ = protocol::Instant::min();
  bool stalls_alone_ = false;
};

}  // namespace braid::broker
