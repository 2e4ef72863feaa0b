// When the disk of a SimulatedBroker completes its operations, and what the Replicator learns about that.
#include <algorithm>
#include <chrono>

#include "broker/replication/testing/simulated_broker.h"

namespace braid::broker {

bool SimulatedBroker::completes(std::optional<protocol::Instant>& done_at) const {
  if (!done_at && world_.now < slowness_.until) done_at = world_.now + slowness_.latency;
  if (done_at > world_.now && world_.now < slowness_.until) return false;
  done_at.reset();
  return true;
}

void SimulatedBroker::advance_disk(storage::LogPosition written, storage::LogPosition synced) {
  while (disk_.written().position < written) {
    const LogOperation operation = disk_.write_one();
    world_.checkers[operation.partition].stored(id_, operation, false);
  }
  while (disk_.synced().position < synced) {
    const LogOperation operation = disk_.sync_one();
    world_.checkers[operation.partition].stored(id_, operation, true);
  }
}

void SimulatedBroker::report_progress() {
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
    replicator_->progressed(in_log_of(partition, disk_.written().position),
                            in_log_of(partition, disk_.synced().position));
  flush_at_ = world_.now;
}

/// Returns how far the log is written after this step.
storage::LogPosition SimulatedBroker::step_writes() {
  const storage::LogPosition written = disk_.written().position;
  const storage::LogPosition current = disk_.current().position;
  if (written == current || world_.now < stalls_.writes || !world_.random.percent(70)) return written;
  if (!written_at_ && world_.now < slowness_.until && slowness_.time_per_entry.count() > 0) {
    write_end_ = current;
    written_at_ = world_.now + slowness_.time_per_entry * ((current.value - written.value) / kSimulatedEntryBytes);
  }
  if (slowness_.delays_writes && !completes(written_at_)) return written;
  return write_end_ > written ? write_end_ : current;
}

void SimulatedBroker::step_disk() {
  const storage::LogPosition before = disk_.written().position;
  const storage::LogPosition written = step_writes();
  const bool syncs = disk_.synced().position < sync_requested_ && world_.now >= stalls_.fsyncs &&
                     world_.random.percent(70) && completes(synced_at_);
  if (written == before && !syncs) return;
  advance_disk(written, syncs ? before : disk_.synced().position);
  report_progress();
}

/// As DiskMonitor and the probe of ReplicationService do.
void SimulatedBroker::step_watchdog() {
  const bool is_stalled = world_.now < std::max(stalls_.writes, stalls_.fsyncs);
  if (is_probing_ && !is_stalled && completes(probed_at_)) {
    is_probing_ = false;
    replicator_->probe_finished();
    flush_at_ = world_.now;
  }
  const bool waits = is_stalled && disk_.synced().position < disk_.current().position;
  if (!waits && !stalled_since_) return;
  stalled_since_ = waits ? std::optional(stalled_since_.value_or(world_.now)) : std::nullopt;
  replicator_->report_stall(world_.now - stalled_since_.value_or(world_.now));
  flush_at_ = world_.now;
}

}  // namespace braid::broker
