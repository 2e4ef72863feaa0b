#include "broker/replication/machine/replica_table.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

namespace braid::broker {
namespace {

std::uint8_t bit_of(ReplicaTable::List list) { return static_cast<std::uint8_t>(1U << static_cast<unsigned>(list)); }

constexpr std::uint8_t kProposerBit = 0x80;  // above those of the lists

}  // namespace

std::int32_t to_latency_ms(std::optional<std::chrono::nanoseconds> latency) {
  if (!latency) return -1;
  return static_cast<std::int32_t>(std::min<std::int64_t>(*latency / std::chrono::milliseconds(1), INT32_MAX));
}

std::int32_t lower_age_ms(std::int32_t first_ms, std::int32_t second_ms) {
  return first_ms < 0 || second_ms < 0 ? std::max(first_ms, second_ms) : std::min(first_ms, second_ms);
}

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

TrackedReplica* ReplicaTable::pop(List list) { return pop_from(lists_[static_cast<std::size_t>(list)], bit_of(list)); }

void ReplicaTable::push_proposer(TrackedReplica& replica, const ReplicatorHost& host) {
  if ((replica.lists & kProposerBit) != 0) return;
  replica.lists |= kProposerBit;
  proposers_.at(host.activity_class(replica.key)).push_back(replica.key);
}

TrackedReplica* ReplicaTable::pop_proposer() {
  for (std::size_t tried = 0; tried < kActivityClasses; ++tried) {
    const std::size_t turn = std::exchange(next_class_, (next_class_ + 1) % kActivityClasses);
    if (TrackedReplica* const replica = pop_from(proposers_[turn], kProposerBit)) return replica;
  }
  return nullptr;
}

bool ReplicaTable::has_proposers() const {
  return std::ranges::any_of(proposers_, [](const auto& keys) { return !keys.empty(); });
}

TrackedReplica* ReplicaTable::pop_from(std::deque<ReplicaKey>& keys, std::uint8_t bit) {
  while (!keys.empty()) {
    TrackedReplica* replica = find(keys.front());
    keys.pop_front();
    if (replica == nullptr || (replica->lists & bit) == 0) continue;  // it was removed in the meantime
    replica->lists ^= bit;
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
    log.writes.reached = log.fsyncs.reached = log.writes.timed = log.fsyncs.timed = start;
  }
  return logs_[number];
}

void ReplicaTable::await_write(TrackedReplica& replica, storage::LogPosition position, std::size_t shared_bytes) {
  replica.log_number = static_cast<std::uint8_t>(log_number_of(position));
  LogWaits& log = log_of(position);
  log.shared_bytes += static_cast<std::int64_t>(shared_bytes);
  WaitQueue& queue = replica.state.fsync ? log.fsyncs : log.writes;
  queue.waits.push_back({replica.key, false, replica.term.generation, replica.term.end, position, log.shared_bytes});
}

void ReplicaTable::await_fsync(TrackedReplica& replica, storage::LogPosition position, bool completes_term) {
  replica.log_number = static_cast<std::uint8_t>(log_number_of(position));
  LogWaits& log = log_of(position);
  log.fsyncs.waits.push_back(
      {replica.key, completes_term, replica.term.generation, replica.term.end, position, log.shared_bytes});
}

bool ReplicaTable::has_reached(storage::LogPosition position, bool fsync) {
  const LogWaits& log = log_of(position);
  return position <= (fsync ? log.fsyncs : log.writes).reached;
}

bool ReplicaTable::may_be_slow(storage::LogPosition position, bool fsync) {
  const LogWaits& log = log_of(position);
  return (fsync ? log.fsyncs : log.writes).latency.may_be_slow();
}

void ReplicaTable::progressed(storage::LogPosition written, storage::LogPosition synced) {
  LogWaits& log = log_of(written);
  if (written != log.writes.reached || synced != log.fsyncs.reached) wake(List::kBlocked);
  log.writes.reached = written;
  log.fsyncs.reached = synced;
}

LogLatency::Sample ReplicaTable::WaitQueue::sample(std::int64_t minor_bytes) {
  if (!waits.empty()) {  // shared bytes that the log has passed without a wait do not belong to this one
    const std::int64_t remaining_bytes = std::max<std::int64_t>(waits.front().position.value - timed.value, 0);
    timed_shared_bytes = std::max(timed_shared_bytes, waits.front().shared_bytes - remaining_bytes);
  }
  const storage::LogPosition awaited = waits.empty() ? reached : waits.back().position;
  const bool has_ended = reached != timed;
  const storage::LogPosition end = has_ended ? reached : awaited;
  const auto later = has_ended ? std::ranges::upper_bound(waits, end, {}, &Wait::position) : waits.end();
  const std::int64_t end_shared_bytes = later == waits.begin() ? timed_shared_bytes : std::prev(later)->shared_bytes;
  const std::int64_t shared_bytes = end_shared_bytes - timed_shared_bytes;
  const std::int64_t bytes = end.value - timed.value;
  const std::int64_t counted_bytes = shared_bytes + minor_bytes;
  if (has_ended) {
    timed = reached;
    timed_shared_bytes = end_shared_bytes;
  }
  return {reached, awaited,
          bytes <= counted_bytes ? 1 : static_cast<double>(counted_bytes) / static_cast<double>(bytes),
          shared_bytes > 0};
}

bool ReplicaTable::time_waits(std::chrono::nanoseconds elapsed, const LogLatency::Peers& writes,
                              const LogLatency::Peers& fsyncs, const ReplicatorSettings& settings) {
  bool changed = false;
  const auto time_queue = [&](WaitQueue& queue, const LogLatency::Peers& peers) {
    if (queue.latency.advance(queue.sample(settings.minor_bytes), elapsed, peers, settings.slow_time)) changed = true;
  };
  for (LogWaits& log : logs_) {
    time_queue(log.writes, writes);
    time_queue(log.fsyncs, fsyncs);
  }
  return changed;
}

DiskLatencies ReplicaTable::latencies() const {
  DiskLatencies slowest;
  for (const LogWaits& log : logs_) {
    slowest.write_ms = std::max(slowest.write_ms, to_latency_ms(log.writes.latency.recent()));
    slowest.fsync_ms = std::max(slowest.fsync_ms, to_latency_ms(log.fsyncs.latency.recent()));
    slowest.write_age_ms = lower_age_ms(slowest.write_age_ms, to_latency_ms(log.writes.latency.age()));
    slowest.fsync_age_ms = lower_age_ms(slowest.fsync_age_ms, to_latency_ms(log.fsyncs.latency.age()));
  }
  return slowest;
}

bool ReplicaTable::has_slow_log() const {
  return std::ranges::any_of(logs_, [](const LogWaits& log) {
    return log.writes.latency.slow().count() > 0 || log.fsyncs.latency.slow().count() > 0;
  });
}

std::int32_t ReplicaTable::slow_latency_ms(const TrackedReplica& replica) const {
  if (replica.log_number >= logs_.size()) return 0;
  const LogWaits& log = logs_[replica.log_number];
  return to_latency_ms((replica.state.fsync ? log.fsyncs : log.writes).latency.slow());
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

bool ReplicatorContext::withholds_vote(const TrackedReplica& replica) const {
  BrokerIds connected = replica.state.replicas;
  std::erase_if(connected, [&](BrokerId id) { return id != self && !peers.contains(id); });
  return now < replica.term.vote_by && awaits_more_voters(replica.state, brokers, connected);
}

}  // namespace braid::broker
