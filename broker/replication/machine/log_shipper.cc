#include "broker/replication/machine/log_shipper.h"

#include <algorithm>

#include "broker/replication/machine/limits.h"
#include "broker/replication/protocol/safety_rules.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

void note_checked(FollowerProgress& follower, const CatchUpBatches& read) {
  follower.checked_end = read.complete ? kNoReplicaOffset : read.batches.back().end;
}

/// A batch's CRC does not cover its base offset, so a damaged log can return offsets that it never had.
bool passes_log_end(const CatchUpBatches& read, storage::Offset end) {
  return std::ranges::any_of(read.batches, [end](const ReplicaBatch& batch) { return batch.end > end; });
}

}  // namespace

void LogShipper::start(TrackedReplica& replica, FollowerProgress& follower, storage::Offset from) {
  const ReplicaLogView log = context_.logs.view(replica.key);
  follower.sent_end = from >= log.start && from <= log.end ? from : kNoReplicaOffset;
  follower.sent_epoch = log.epoch_at(from);
  // A reset may discard the only intact copy of a batch that is corrupt here.
  if (from == kNoReplicaOffset && log.is_compacted) follower.checked_end = log.start;
  // A snapshot of an ISR member's disk may have been taken while it was catching up. This broker's metadata may not
  // show its restart yet.
  if (!has_broker(replica.state.isr, follower.broker) || has_broker(replica.state.unverified, follower.broker) ||
      !accounts_for(replica.state, context_.peers.at(follower.broker).epoch))
    follower.needs_producers = true;
  proceed(replica, follower);
}

void LogShipper::resume(TrackedReplica& replica, FollowerProgress& follower) {
  if (!must_pause(replica, follower)) proceed(replica, follower);
}

bool LogShipper::must_pause(const TrackedReplica& replica, const FollowerProgress& follower) const {
  return is_full(follower.broker) && follower.sent_end >= replica.term.start;
}

void LogShipper::note_append(storage::LogPosition position) {
  const std::size_t number = log_number_of(position);
  if (number >= appended_.size()) appended_.resize(number + 1);
  appended_[number] = position;
}

void LogShipper::appended(TrackedReplica& replica, const ReplicaBatch& batch, storage::LogPosition position) {
  note_append(position);
  for (FollowerProgress& follower : replica.term.followers) {
    if (follower.stage == FollowerProgress::Stage::kLive) {
      if (context_.host.unsent_bytes(follower.broker) < context_.settings.unsent_bytes_max &&
          !is_full(follower.broker)) {
        send_batch(replica, follower, batch);
      } else {
        proceed(replica, follower);
      }
    } else if (follower.stage == FollowerProgress::Stage::kReading) {
      std::size_t& buffered_bytes = channels_[{follower.broker, follower.traffic}].buffered_bytes;
      if (buffered_bytes >= context_.settings.unsent_bytes_max) continue;
      buffered_bytes += batch.bytes.size();
      follower.buffered.push_back({batch.base, batch.end, {batch.bytes.begin(), batch.bytes.end()}});
    }
  }
}

void LogShipper::read_finished(std::uint64_t read_id, std::span<const CatchUpBatches> results) {
  for (auto& [id, channel] : channels_)
    if (channel.stage == Channel::Stage::kReading && channel.read_id == read_id)
      return send_chunk(id, channel, results);
}

void LogShipper::chunk_acknowledged(BrokerId peer, CatchUpClass traffic) {
  Channel& channel = channels_[{peer, traffic}];
  if (channel.stage == Channel::Stage::kSent) channel.stage = Channel::Stage::kIdle;
}

void LogShipper::disconnected(BrokerId peer) {
  std::erase_if(channels_, [&](const auto& entry) { return entry.first.first == peer; });
}

protocol::Instant LogShipper::flush() {
  protocol::Instant next = protocol::Instant::max();
  for (auto& [id, channel] : channels_) {
    if (channel.stage == Channel::Stage::kIdle && !channel.queue.empty()) {
      protocol::Instant due = channel.retry_at;
      if (id.second == CatchUpClass::kThrottled)
        due = std::max(due, throttle_.ready_at(context_.now, context_.settings.leader_bytes_per_second));
      if (due <= context_.now) {
        plan_chunk(id.first, channel);
      } else {
        next = std::min(next, due);
      }
    }
    const auto is_written = [this](storage::LogPosition end) { return context_.table.has_reached(end, false); };
    if (channel.stage == Channel::Stage::kPlanned && std::ranges::all_of(channel.readable_at, is_written))
      read_chunk(id.second, channel);
  }
  return next;
}

LogShipper::Recipient LogShipper::find_recipient(BrokerId peer, const Transfer& transfer) {
  TrackedReplica* replica = context_.table.find(transfer.range.key);
  FollowerProgress* follower = replica != nullptr ? replica->find_follower(peer) : nullptr;
  if (follower == nullptr || follower->session != transfer.session) return {};
  return {replica, follower};
}

void LogShipper::proceed(TrackedReplica& replica, FollowerProgress& follower) {
  follower.buffered = std::vector<FollowerProgress::BufferedBatch>();
  context_.table.changed(replica);
  if (follower.sent_end != replica.term.end) {
    follower.stage =
        must_pause(replica, follower) ? FollowerProgress::Stage::kPaused : FollowerProgress::Stage::kQueued;
    if (follower.stage == FollowerProgress::Stage::kPaused) return;
    follower.traffic = CatchUpClass::kInSync;
    if (!has_broker(replica.state.isr, follower.broker)) {
      const ThrottledSides sides = context_.host.throttled(replica.key, follower.broker);
      follower.traffic = sides.leader || sides.follower ? CatchUpClass::kThrottled : CatchUpClass::kLagging;
    }
    channels_[{follower.broker, follower.traffic}].queue.push_back({{.key = replica.key}, follower.session});
    return;
  }
  follower.stage = FollowerProgress::Stage::kLive;
  follower.commit_due = true;
  if (!std::exchange(follower.needs_producers, false)) return;
  follower.producers_at = follower.sent_end;
  const protocol::Bytes snapshot = context_.logs.producer_snapshot(replica.key);
  context_.host.send(follower.broker, StreamProducers{replica.session(follower.session), snapshot});
}

void LogShipper::plan_chunk(BrokerId peer, Channel& channel) {
  for (; !channel.queue.empty() && channel.chunk.size() < kChunkPartitionsMax; channel.queue.pop_front()) {
    const auto [replica, follower] = find_recipient(peer, channel.queue.front());
    if (replica == nullptr) continue;
    const ReplicaLogView log = context_.logs.view(replica->key);
    follower->stage = FollowerProgress::Stage::kReading;
    const storage::Offset from = std::max({follower->sent_end, follower->checked_end, log.start});
    channel.chunk.push_back({{replica->key, from, log.end}, follower->session});
  }
  if (channel.chunk.empty()) return;
  channel.stage = Channel::Stage::kPlanned;
  channel.readable_at = appended_;
  channel.buffered_bytes = 0;
}

void LogShipper::read_chunk(CatchUpClass traffic, Channel& channel) {
  // The logs are never asked for a partition that has been removed.
  std::erase_if(channel.chunk, [&](const Transfer& each) { return context_.table.find(each.range.key) == nullptr; });
  std::vector<CatchUpRange> ranges;
  ranges.reserve(channel.chunk.size());
  for (const Transfer& transfer : channel.chunk) ranges.push_back(transfer.range);

  std::size_t bytes_max = context_.settings.chunk_bytes_max;
  if (traffic == CatchUpClass::kThrottled) {
    const auto rate = static_cast<std::size_t>(context_.settings.leader_bytes_per_second);
    bytes_max = std::min(bytes_max, rate > 0 ? rate / kThrottledChunksPerSecond + 1 : kThrottledChunkBytesMax);
  }
  channel.stage = Channel::Stage::kReading;
  channel.read_id = ++last_read_id_;
  context_.logs.start_read(channel.read_id, std::move(ranges), bytes_max);
}

void LogShipper::send_chunk(const ChannelId& id, Channel& channel, std::span<const CatchUpBatches> results) {
  protocol::check(results.size() == channel.chunk.size(), "a read has one result for each range");
  const std::vector<Transfer> chunk = std::exchange(channel.chunk, {});
  StreamChunkEnd chunk_end{.traffic = id.second};
  std::vector<Recipient> served;
  bool failed = true;
  for (std::size_t i = 0; i < chunk.size(); ++i) {
    const auto [replica, follower] = find_recipient(id.first, chunk[i]);
    const bool is_damaged = replica != nullptr && passes_log_end(results[i], replica->term.end);
    if (is_damaged) context_.table.note_damage(*replica, chunk[i].range.from);
    const bool has_result = !is_damaged && (results[i].complete || !results[i].batches.empty());
    if (has_result || replica == nullptr) failed = false;
    if (replica == nullptr) continue;
    if (!has_result) {
      proceed(*replica, *follower);
      continue;
    }
    if (follower->checked_end != kNoReplicaOffset) {
      note_checked(*follower, results[i]);
      served.emplace_back(replica, follower);
      continue;
    }
    const std::size_t bytes = is_full(id.first) ? send_log_start(*replica, *follower)
                                                : send_range(*replica, *follower, chunk[i].range, results[i]);
    follower->commit_due = true;
    served.emplace_back(replica, follower);
    if (id.second != CatchUpClass::kThrottled) continue;
    const ThrottledSides sides = context_.host.throttled(replica->key, id.first);
    if (sides.leader) throttle_.charge(bytes);
    if (sides.follower) chunk_end.throttled_bytes += static_cast<std::uint32_t>(bytes);
  }
  for (const auto& [replica, follower] : served) proceed(*replica, *follower);  // behind those that got nothing
  if (failed) channel.retry_at = context_.now + kReplicaRetryDelay;
  channel.stage = Channel::Stage::kSent;
  context_.host.send(id.first, chunk_end);
}

std::size_t LogShipper::send_range(const TrackedReplica& replica, FollowerProgress& follower, const CatchUpRange& range,
                                   const CatchUpBatches& read) {
  const ReplicaLogView log = context_.logs.view(replica.key);
  if (range.from < log.start) return 0;  // the log no longer knows the epochs of these batches
  const storage::Offset first = read.batches.empty() ? range.from : std::min(range.from, read.batches.front().base);
  if (first != follower.sent_end) {
    // The follower's log ends below the log start, or inside a batch.
    follower.sent_end = kNoReplicaOffset;
    if (range.from != log.start) return 0;
    send_reset(replica, follower, {log.epoch_at(first), first});
  }

  std::size_t bytes = 0;
  for (const ReplicaBatch& batch : read.batches) {
    send_epochs(replica, follower, log, batch.base);
    send_batch(replica, follower, batch);
    bytes += batch.bytes.size();
  }
  const storage::Offset end = read.complete ? range.end : follower.sent_end;
  send_epochs(replica, follower, log, end);
  if (follower.sent_end < end) send_advance(replica, follower, {follower.sent_epoch, end});
  for (const FollowerProgress::BufferedBatch& batch : follower.buffered) {
    if (batch.base != follower.sent_end) break;
    send_batch(replica, follower, {.base = batch.base, .end = batch.end, .bytes = batch.bytes});
    bytes += batch.bytes.size();
  }
  return bytes;
}

std::size_t LogShipper::send_log_start(const TrackedReplica& replica, FollowerProgress& follower) {
  const ReplicaLogView log = context_.logs.view(replica.key);
  if (follower.sent_end < log.start) send_reset(replica, follower, {log.epoch_at(log.start), log.start});
  return 0;
}

void LogShipper::send_reset(const TrackedReplica& replica, FollowerProgress& follower, storage::EpochStart next) {
  follower.sent_epoch = next.epoch;
  follower.sent_end = next.start;
  follower.acked_start = follower.acked_end = kNoReplicaOffset;
  follower.needs_producers = true;
  context_.host.send(follower.broker, StreamReset{replica.session(follower.session), next});
}

void LogShipper::send_epochs(const TrackedReplica& replica, FollowerProgress& follower, const ReplicaLogView& log,
                             storage::Offset up_to) {
  auto epoch = std::ranges::upper_bound(log.epochs, follower.sent_epoch, {}, &storage::EpochStart::epoch);
  for (; epoch != log.epochs.end() && epoch->start <= up_to; ++epoch) send_advance(replica, follower, *epoch);
}

void LogShipper::send_advance(const TrackedReplica& replica, FollowerProgress& follower, storage::EpochStart next) {
  if (next.start != follower.sent_end) follower.needs_producers = true;
  follower.sent_epoch = next.epoch;
  follower.sent_end = next.start;
  context_.host.send(follower.broker, StreamAdvance{replica.session(follower.session), next});
}

void LogShipper::send_batch(const TrackedReplica& replica, FollowerProgress& follower, ReplicaBatch batch) {
  if (batch.base != follower.sent_end) follower.needs_producers = true;
  batch.epoch = follower.sent_epoch;
  follower.sent_end = batch.end;
  context_.host.send(follower.broker, StreamAppend{replica.session(follower.session), batch});
}

}  // namespace braid::broker
