#include "storage/commitlog/recovery/queue_rebuild.h"

#include <algorithm>
#include <compare>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

#include "storage/consumequeue/limits.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

struct Key {
  TopicId topic;
  QueueId queue;
  auto operator<=>(const Key&) const = default;
};

Key key_of(const PartitionIdentity& identity) { return {identity.topic, identity.queue}; }

void cut(ConsumeQueue& queue, Offset end) {
  if (end < queue.end()) queue.truncate(std::max(end, queue.begin()));
}

}  // namespace

QueueName QueueRebuild::Target::name() const {
  QueueName built = identity->queue_name(of.format);
  built.is_staged = of.format == current_format;
  return built;
}

QueueRebuild::QueueRebuild(const Source& source, std::span<const Queue> queues, LogPosition synced)
    : source_(source), to_(synced), at_(synced) {
  scan_.emplace(source.files, source.geometry, source.seed, source.state.files());
  for (const Queue& queue : queues) {
    const ShardPartition& partition = *source.state.partition(queue.partition);
    const Offset begin = partition.start.shown(synced);  // a crash may take back a later log start
    if (const std::span<const Slice> living = partition.slices.living(begin); !living.empty())
      at_ = std::min(at_, living.front().file);
    targets_.push_back({.of = queue,
                        .identity = partition.identity,
                        .generation = partition.identity->generation.load(),
                        .current_format = partition.identity->queue_format.load(),
                        .end = partition.queue.written_end(),
                        .queue = ConsumeQueue(begin)});
  }
  std::ranges::sort(targets_, {}, [](const Target& target) { return key_of(*target.identity); });
}

std::vector<PartitionId> QueueRebuild::drop_stale() {
  std::vector<PartitionId> stale;
  std::erase_if(targets_, [&](const Target& target) {
    const bool is_stale = target.identity->generation.load() != target.generation ||
                          target.identity->queue_format.load() != target.current_format;
    if (is_stale) stale.push_back(target.of.partition);
    return is_stale;
  });
  return stale;
}

void QueueRebuild::drop_if(const std::function<bool(PartitionId)>& matches) {
  std::erase_if(targets_, [&](const Target& target) { return matches(target.of.partition); });
}

void QueueRebuild::catch_up(LogPosition synced) {
  bool has_grown = false;
  for (Target& target : targets_) {
    const Offset end = source_.state.partition(target.of.partition)->queue.written_end();
    if (end == target.end) continue;
    target.end = end;
    has_grown = true;
  }
  if (!has_grown) return;
  to_ = synced;
  // The old scan knows neither the new log files nor the bytes that were written since it read the log's end.
  scan_.emplace(source_.files, source_.geometry, source_.seed, source_.state.files());
}

std::vector<PartitionId> QueueRebuild::partitions() const {
  std::vector<PartitionId> all;
  all.reserve(targets_.size());
  for (const Target& target : targets_) all.push_back(target.of.partition);
  return all;
}

Result<void> QueueRebuild::step(ConsumeQueueFiles& queues) {
  const LogPosition stop{std::min(at_.value + source_.step_bytes, to_.value)};
  while (at_ < stop) {
    const LogPosition at = source_.geometry.entry_after(at_);
    const LogScan::Found found = scan_->at(at);
    const bool has_header = found.verdict == LogScan::Verdict::kEntry || found.verdict == LogScan::Verdict::kBadPayload;
    if (has_header && found.header.incarnation >= incarnation_) {
      take(found);
      at_ = found.header.end();
      continue;
    }
    const auto on = scan_->next(LogPosition{at.value + kEntryAlignmentBytes}, to_);
    at_ = on ? on->header.position : to_;
  }
  for (Target& target : targets_) {
    // Offsets that no entry names any more are lost, but their units are not what was damaged.
    if (done() && target.queue.end() < target.end)
      target.queue.append_lost(target.end.value - target.queue.end().value);
    TRY_DO(write_out(queues, target));
  }
  return done() ? commit(queues) : protocol::ok();
}

Result<void> QueueRebuild::commit(ConsumeQueueFiles& queues) {
  TRY_DO(source_.files.sync_all());
  for (const Target& target : targets_) {
    if (!target.name().is_staged) continue;
    is_spent_ = true;
    TRY_DO(queues.commit_staged(target.name()));
  }
  return is_spent_ ? source_.files.sync_all() : protocol::ok();
}

QueueRebuild::Target* QueueRebuild::find(const EntryHeader& header) {
  const Key key{header.topic, header.queue};
  const auto found =
      std::ranges::lower_bound(targets_, key, {}, [](const Target& target) { return key_of(*target.identity); });
  return found != targets_.end() && key_of(*found->identity) == key ? &*found : nullptr;
}

void QueueRebuild::take(const LogScan::Found& found) {
  const EntryHeader& header = found.header;
  incarnation_ = header.incarnation;
  Target* const target = find(header);
  if (target == nullptr) return;
  if (header.type == EntryType::kTruncated || header.type == EntryType::kBatch) cut(target->queue, header.base);
  if (header.type == EntryType::kBatch) append(*target, found);
}

void QueueRebuild::append(Target& to, const LogScan::Found& found) {
  const EntryHeader& header = found.header;
  ConsumeQueue& queue = to.queue;
  const Offset end{header.base.value + header.count};
  if (header.count <= 0 || end <= queue.end()) return;  // below the queue's begin
  if (header.base > queue.end()) queue.append_lost(header.base.value - queue.end().value);
  const QueuedEntry entry{header.position, header.size_bytes, header.timestamp_max};
  queue.append(entry, static_cast<std::int32_t>(end.value - queue.end().value));
}

Result<void> QueueRebuild::write_out(ConsumeQueueFiles& queues, Target& target) {
  const std::int64_t units_max =
      target.of.format == QueueFormat::kCompact ? kCompactWriteOffsetsMax : kQueueWriteUnitsMax;
  const auto missing = [&] { return target.end.value - target.queue.written_end().value; };
  QueueWrite units;
  while (missing() > 0 && target.queue.take(to_, units, std::min(units_max, missing()))) {
    const auto written = queues.write(target.name(), units);
    if (written.has_error()) {
      target.queue.give_back();
      return written;
    }
    target.queue.written();
  }
  return protocol::ok();
}

}  // namespace braid::storage
