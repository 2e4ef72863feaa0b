#include "broker/replication/machine/replica_table.h"

#include <algorithm>
#include <bit>

namespace braid::broker {
namespace {

std::uint8_t bit_of(ReplicaTable::List list) { return static_cast<std::uint8_t>(1U << static_cast<unsigned>(list)); }

}  // namespace

std::size_t ReplicaTable::KeyHash::operator()(const ReplicaKey& key) const noexcept {
  const auto halves = std::bit_cast<std::array<std::uint64_t, 2>>(key.topic.bytes);  // topic ids are random
  return (halves[0] ^ halves[1]) + static_cast<std::size_t>(key.index);
}

TrackedReplica* ReplicaTable::find(const ReplicaKey& key) {
  const auto found = replicas_.find(key);
  return found != replicas_.end() ? &found->second : nullptr;
}

void ReplicaTable::push(List list, TrackedReplica& replica) {
  if ((replica.lists & bit_of(list)) != 0) return;
  replica.lists |= bit_of(list);
  lists_[static_cast<std::size_t>(list)].push_back(replica.key);
}

TrackedReplica* ReplicaTable::pop(List list) {
  std::deque<ReplicaKey>& keys = lists_[static_cast<std::size_t>(list)];
  while (!keys.empty()) {
    TrackedReplica* replica = find(keys.front());
    keys.pop_front();
    if (replica == nullptr || (replica->lists & bit_of(list)) == 0) continue;  // it was removed in the meantime
    replica->lists ^= bit_of(list);
    return replica;
  }
  return nullptr;
}

void ReplicaTable::wake(List list, std::size_t count_max) {
  for (; count_max > 0 && !empty(list); --count_max)
    if (TrackedReplica* replica = pop(list)) changed(*replica);
}

bool ReplicaTable::note_damage(TrackedReplica& replica, storage::Offset offset) {
  if (replica.damaged_at != kNoReplicaOffset && replica.damaged_at <= offset) return false;
  replica.damaged_at = offset;
  changed(replica);
  return true;
}

void ReplicaTable::forget_durability(TrackedReplica& replica) {
  replica.term.generation = ++last_generation_;
  replica.term.synced = false;
  replica.term.durable_end = {};
}

ReplicaTable::LogWaits& ReplicaTable::log_of(storage::LogPosition position) {
  const std::size_t number = log_number_of(position);
  while (number >= logs_.size()) {
    // A log that is opened at position 0 reports no progress until its first write.
    const storage::LogPosition start = position_in_log(logs_.size(), {});
    LogWaits& log = logs_.emplace_back();
    log.writes.reached = log.fsyncs.reached = start;
  }
  return logs_[number];
}

void ReplicaTable::await_write(const TrackedReplica& replica, storage::LogPosition position) {
  WaitQueue& queue = replica.state.fsync ? log_of(position).fsyncs : log_of(position).writes;
  queue.waits.push_back({replica.key, false, replica.term.generation, replica.term.end, position});
}

void ReplicaTable::await_fsync(const TrackedReplica& replica, storage::LogPosition position, bool completes_term) {
  log_of(position).fsyncs.waits.push_back(
      {replica.key, completes_term, replica.term.generation, replica.term.end, position});
}

void ReplicaTable::progressed(storage::LogPosition written, storage::LogPosition synced) {
  LogWaits& log = log_of(written);
  if (written != log.writes.reached || synced != log.fsyncs.reached) wake(List::kBlocked);
  log.writes.reached = written;
  log.fsyncs.reached = synced;
}

void ReplicaTable::release_waits() {
  for (LogWaits& log : logs_) {
    release(log.writes);
    release(log.fsyncs);
  }
}

void ReplicaTable::release(WaitQueue& queue) {
  for (; !queue.waits.empty() && queue.waits.front().position <= queue.reached; queue.waits.pop_front()) {
    const Wait& wait = queue.waits.front();
    TrackedReplica* replica = find(wait.key);
    if (replica == nullptr || replica->term.generation != wait.generation) continue;
    TrackedReplica::Term& term = replica->term;
    term.durable_end = std::max(term.durable_end, wait.end);
    term.synced = term.synced || wait.completes_term;
    term.ack_due = true;
    changed(*replica);
  }
}

}  // namespace braid::broker
