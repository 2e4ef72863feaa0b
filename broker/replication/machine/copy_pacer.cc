#include "broker/replication/machine/copy_pacer.h"

#include <algorithm>
#include <utility>

#include "broker/replication/machine/limits.h"

namespace braid::broker {

bool CopyPacer::admits(const TrackedReplica& replica) const {
  const auto found = logs_.find(replica.log_number);
  return found == logs_.end() || !found->second.is_behind;
}

void CopyPacer::appended(const TrackedReplica& replica, storage::LogPosition position) {
  Part& part = arriving_[replica.state.leader][log_number_of(position)];
  // The later positions of partitions that need no fsync might not get one for a long time.
  if (replica.state.fsync || !part.fsync) part = {position, replica.state.fsync};
}

void CopyPacer::chunk_ended(BrokerId peer, const StreamChunkEnd& chunk) {
  const std::map<std::size_t, Part> parts = std::exchange(arriving_[peer], {});
  if (chunk.traffic == CatchUpClass::kInSync) return context_.host.send(peer, StreamChunkAck{chunk.traffic});
  throttle_.charge(chunk.throttled_bytes);
  std::erase_if(unacknowledged_,
                [&](const Unacknowledged& each) { return each.peer == peer && each.traffic == chunk.traffic; });
  Unacknowledged waiting{peer, chunk.traffic, chunk.throttled_bytes > 0, context_.now};
  for (const auto& [number, part] : parts) {
    Log& log = logs_[number];
    log.unfinished.push_back({part.end, part.fsync, context_.now, log.unfinished.empty()});
    if (log.requested > 0) --log.requested;
    log.copied_at = context_.now;
    waiting.logs.push_back(number);
  }
  unacknowledged_.push_back(std::move(waiting));
}

void CopyPacer::disconnected(BrokerId peer) {
  arriving_.erase(peer);
  std::erase_if(unacknowledged_, [&](const Unacknowledged& each) { return each.peer == peer; });
}

protocol::Instant CopyPacer::flush() {
  for (auto& [number, log] : logs_) {
    finish_parts(log);
    if (context_.now >= log.requested_at + kCopyWaitMax) log.requested = 0;  // that leader may have nothing more
  }
  protocol::Instant next = protocol::Instant::max();
  for (auto chunk = unacknowledged_.begin(); chunk != unacknowledged_.end();) {
    if (const protocol::Instant due = due_time(*chunk); due > context_.now) {
      next = std::min({next, due, context_.now + kCopyWaitMax});
      ++chunk;
    } else {
      acknowledge(*chunk);
      chunk = unacknowledged_.erase(chunk);
    }
  }
  return next;
}

void CopyPacer::acknowledge(const Unacknowledged& chunk) {
  for (const std::size_t number : chunk.logs) {
    Log& log = logs_[number];
    log.is_behind = log.is_behind || log.unfinished.size() >= log.window;
    ++log.requested;
    log.requested_at = context_.now;
  }
  context_.host.send(chunk.peer, StreamChunkAck{chunk.traffic});
}

void CopyPacer::finish_parts(Log& log) const {
  const auto is_stored = [&](const Part& part) { return context_.table.has_reached(part.end, part.fsync); };
  if (log.unfinished.empty() || !is_stored(log.unfinished.front())) return;
  const Part oldest = log.unfinished.front();
  const std::chrono::nanoseconds time = context_.now - oldest.received_at;
  if (time < log.time_alone || (log.window == 1 && oldest.is_alone)) log.time_alone = time;
  const bool is_queued = time > kCopyWaitMax + kCopyWaitFactor * log.time_alone;
  log.window = std::clamp<std::size_t>(is_queued ? log.window / 2 : log.window + 1, 1, kCopyWindowMax);
  // With one chunk at a time, every second wait is free of copies, and shows whether the disk itself is slow.
  if (context_.table.may_be_slow(oldest.end, oldest.fsync)) log.window = 1;
  log.unfinished.erase(log.unfinished.begin(), std::ranges::find_if_not(log.unfinished, is_stored));
  if (log.unfinished.empty()) log.is_behind = false;
}

// All logs share the chunks of a peer, so a slow log delays them only briefly while another one is copying too.
protocol::Instant CopyPacer::due_time(const Unacknowledged& chunk) {
  protocol::Instant due = context_.now;
  if (!std::ranges::all_of(chunk.logs, [&](std::size_t number) { return logs_[number].is_ready(); })) {
    const bool delays_others = std::ranges::any_of(logs_, [&](const auto& each) {
      return each.second.unfinished.empty() && each.second.copied_at > context_.now - kChunkAckDelayMax;
    });
    due = chunk.received_at + (delays_others ? kCopyWaitMax : kChunkAckDelayMax);
  }
  if (!chunk.is_throttled) return due;
  return std::max(due, throttle_.ready_at(context_.now, context_.settings.follower_bytes_per_second));
}

}  // namespace braid::broker
