#include "storage/commitlog/state/shard_state.h"

#include <algorithm>

#include "protocol/base/check.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::storage {

using protocol::check;

namespace {

constexpr Offset kBeyondAllSlices{INT64_MAX};

/// Numbers that only a broken writer puts under a right checksum: such an entry says nothing.
bool is_possible(const EntryHeader& header, const LogGeometry& geometry) {
  switch (header.type) {
    case EntryType::kBatch:
      return header.count > 0 && header.base.value >= 0 && header.base.value <= kQueueOffsetEnd - header.count;
    case EntryType::kCreated:
    case EntryType::kStartMoved:
    case EntryType::kTruncated:
    case EntryType::kEpochStarted:
      return header.base.value >= 0 && header.base.value <= kQueueOffsetEnd;
    case EntryType::kFileFreed: {
      const LogPosition file{header.base.value};
      return file.value >= 0 && geometry.place_in_file(file) == 0 && file < geometry.file_of(header.position);
    }
    case EntryType::kFiller:
    case EntryType::kRemoved:
    case EntryType::kIncarnation:
    case EntryType::kSyncMark:
    case EntryType::kSnapshot:
      return true;
  }
  return false;
}

}  // namespace

void ShardState::apply(const EntryHeader& header, ByteView payload, std::span<const std::int64_t> tags,
                       LogPosition synced) {
  append_time_ = std::max(append_time_, header.append_time);
  incarnation_ = std::max(incarnation_, header.incarnation);
  log_files_.insert(geometry_.file_of(header.position));
  if (!is_possible(header, geometry_)) return;
  switch (header.type) {
    case EntryType::kBatch:
      return apply_batch(header, tags);
    case EntryType::kCreated:
      return apply_created(header, payload);
    case EntryType::kRemoved:
      return apply_removed(header);
    case EntryType::kStartMoved:
      return apply_start_moved(header, payload, synced);
    case EntryType::kTruncated:
      return apply_truncated(header);
    case EntryType::kEpochStarted: {
      ShardPartition& of = spoken_of(header);
      if (header.epoch > of.epochs.last()) of.epochs.begin(header.epoch, header.base);
      return;
    }
    case EntryType::kIncarnation:
      return apply_incarnation(header);
    case EntryType::kSnapshot:
      return apply_snapshot(header, payload);
    case EntryType::kFileFreed:
      return free_file(LogPosition{header.base.value});
    case EntryType::kSyncMark:
      if (header.size_bytes == kEntryHeaderBytes) return;
      has_met_placeholder_ = true;
      drops_[{geometry_.file_of(header.position), kUnknownTopics}] = LogPosition{INT64_MAX};
      return;
    case EntryType::kFiller:
      return;
  }
}

std::optional<PartitionId> ShardState::find(const TopicId& topic, QueueId queue) const {
  const ShardPartition* const found = index_.find(topic, queue);
  return found == nullptr ? std::nullopt : std::optional(found->id);
}

ShardPartition* ShardState::partition(PartitionId id) { return index_.find(id); }

const ShardPartition* ShardState::partition(PartitionId id) const { return index_.find(id); }

PartitionRecordView ShardState::record(const ShardPartition& partition) const {
  return {.topic = partition.identity->topic,
          .queue = partition.identity->queue,
          .indexing = partition.indexing,
          .name = partition.identity->name,
          .start = partition.start.decided(),
          .end = partition.queue.end(),
          .epochs = partition.epochs.starts(),
          .kept_as_of = partition.kept_as_of,
          .kept = partition.kept()};
}

ShardPartition& ShardState::create(const TopicId& topic, QueueId queue, Offset start) {
  const PartitionId id{next_id_++};
  ShardPartition& made = partitions_[id];
  made.identity = std::make_shared<PartitionIdentity>();
  made.id = id;
  made.identity->topic = topic;
  made.identity->queue = queue;
  made.start = StartOffset(start);
  made.identity->start.store(start.value);
  made.queue = ConsumeQueue(start);
  made.kept_as_of = start;
  index_.add(made);
  return made;
}

ShardPartition& ShardState::spoken_of(const EntryHeader& header) {
  if (ShardPartition* const known = index_.find(header.topic, header.queue)) {
    announce_change(*known);
    return *known;
  }
  ShardPartition& made = create(header.topic, header.queue, header.base);
  made.identity->provisional = true;
  return made;
}

void ShardState::apply_batch(const EntryHeader& header, std::span<const std::int64_t> tags) {
  ShardPartition& to = spoken_of(header);
  // The entry that cut the partition is damaged: this batch, written after it, proves the cut.
  if (header.base < to.queue.end()) truncate(to, header.base);
  if (header.base > to.queue.end()) to.queue.append_lost(header.base.value - to.queue.end().value);
  const QueuedEntry entry{header.position, header.size_bytes, header.timestamp_max};
  if (tags.empty() || to.identity->queue_format.load() == QueueFormat::kCompact) {
    to.queue.append(entry, header.count);
  } else {
    check(static_cast<std::int64_t>(tags.size()) == header.count, "a tag for each offset");
    to.queue.append(entry, tags);
  }
  if (header.epoch > to.epochs.last()) to.epochs.begin(header.epoch, header.base);
  append_slice(to, {.file = geometry_.file_of(header.position),
                    .bytes = static_cast<std::int64_t>(header.payload_bytes()),
                    .first = header.base,
                    .last = Offset{header.base.value + header.count - 1},
                    .timestamp_max = header.timestamp_max,
                    .entries = 1});
}

void ShardState::append_slice(ShardPartition& of, const Slice& batch) {
  const bool is_counted =
      !of.slices.empty() && of.slices.back().file == batch.file && of.slices.back().last >= of.start.decided();
  of.slices.append(batch);
  const bool is_newest = !living_.empty() && living_.rbegin()->first == batch.file;
  for (SliceTotals* const totals : {&of.living, is_newest ? &living_.rbegin()->second : &living_[batch.file]}) {
    // A dead slice comes back to life with all its bytes.
    totals->add(is_counted ? batch : of.slices.back(), 1);
    totals->slices -= is_counted ? 1 : 0;
  }
}

void ShardState::count_slices(ShardPartition& of, Offset from, Offset end, int sign) {
  auto file = living_.end();
  for (const Slice& slice : of.slices.living(from)) {
    if (slice.last >= end) break;
    if (file != living_.end()) ++file;
    if (file == living_.end() || file->first != slice.file) file = living_.try_emplace(slice.file).first;
    file->second.add(slice, sign);
    of.living.add(slice, sign);
  }
}

void ShardState::count_restored_slices() {
  for (auto& [id, partition] : partitions_) count_slices(partition, partition.start.decided(), kBeyondAllSlices, 1);
}

SliceTotals ShardState::living_in(LogPosition file) const {
  const auto found = living_.find(file);
  return found == living_.end() ? SliceTotals{} : found->second;
}

void ShardState::free_file(LogPosition file) {
  freed_.insert(file);
  log_files_.erase(file);
  sealed_.erase(file);
  living_.erase(file);
  drops_.erase(drops_.lower_bound({file, TopicId{}}), drops_.lower_bound({LogPosition{file.value + 1}, TopicId{}}));
  for (auto& [id, partition] : partitions_) {
    announce_change(partition);
    const std::optional<Slice> slice = partition.slices.remove_file(file);
    if (slice && slice->last >= partition.start.decided()) partition.living.add(*slice, -1);
  }
}

void ShardState::apply_created(const EntryHeader& header, ByteView payload) {
  const auto created = decode_created(payload);
  if (!created) return;
  // One that is there was removed, and the entry that said so is damaged.
  if (const auto before = find(header.topic, header.queue)) erase(*before, header.end());
  ShardPartition& made = spoken_of(header);
  made.identity->provisional = false;
  made.indexing = created->indexing;
  made.identity->name = created->name;
}

void ShardState::apply_removed(const EntryHeader& header) {
  const auto id = find(header.topic, header.queue);
  if (!id) return;
  note_drop(*partition(*id), Offset{0}, header.end());
  erase(*id, header.end());
}

void ShardState::note_drop(const ShardPartition& of, Offset from, LogPosition entry_end) {
  for (const Slice& slice : of.slices.living(from)) drops_[{slice.file, of.identity->topic}] = entry_end;
}

void ShardState::erase(PartitionId id, LogPosition entry_end) {
  const auto found = partitions_.find(id);
  announce_change(found->second);
  PartitionIdentity& identity = *found->second.identity;
  identity.generation.fetch_add(1);
  count_slices(found->second, found->second.start.decided(), kBeyondAllSlices, -1);
  index_.remove(found->second);
  if (!identity.name.empty())
    removals_.push_back({identity.topic, identity.queue, identity.name, entry_end, !index_.has(identity.topic)});
  partitions_.erase(found);
}

void ShardState::apply_start_moved(const EntryHeader& header, ByteView payload, LogPosition synced) {
  ShardPartition& of = spoken_of(header);
  const auto kept = decode_kept_state(payload);
  // The batches that the state covers may have become placeholders.
  if (kept && has_met_placeholder_ && kept->as_of > of.queue.end() && kept->as_of.value <= kQueueOffsetEnd)
    of.queue.append_lost(kept->as_of.value - of.queue.end().value);
  if (kept && kept->as_of <= of.queue.end()) {
    of.kept_as_of = kept->as_of;
    of.keep(kept->state);
  }
  if (header.base <= of.start.decided()) return;
  if (header.base > of.queue.end()) {
    of.queue.reset(header.base);
  } else {
    of.queue.trim(header.base);
  }
  of.epochs.trim(header.base);
  count_slices(of, of.start.decided(), header.base, -1);
  of.start.move(header.base, header.end(), synced);
  of.identity->start.store(header.base.value);
}

void ShardState::apply_truncated(const EntryHeader& header) {
  ShardPartition& of = spoken_of(header);
  if ((header.count & kTruncationResets) != 0) {
    note_drop(of, Offset{0}, header.end());
    reset(of, header.base);
  } else if (header.base <= of.queue.end()) {
    note_drop(of, header.base, header.end());
    truncate(of, header.base);
  }
  if ((header.count & kTruncationStartsEpoch) != 0 && header.epoch > of.epochs.last())
    of.epochs.begin(header.epoch, header.base);
}

void ShardState::reset(ShardPartition& of, Offset start) {
  truncate(of, Offset{0});
  of.queue.reset(start);
  of.start = StartOffset(start);
  of.identity->start.store(start.value);
  of.kept_as_of = start;
  of.keep({});
}

void ShardState::truncate(ShardPartition& of, Offset end) {
  of.identity->generation.fetch_add(1);
  const Offset recounted{std::max(of.start.decided().value, end.value - 1)};
  count_slices(of, recounted, kBeyondAllSlices, -1);
  if (end < of.queue.begin()) {
    of.queue.reset(end);
  } else {
    of.queue.truncate(end);
  }
  if (end < of.start.decided()) {
    of.start = StartOffset(end);
    of.identity->start.store(end.value);
  }
  of.epochs.truncate(end);
  of.slices.truncate(end);
  count_slices(of, recounted, kBeyondAllSlices, 1);
  if (of.kept_as_of > end) {
    of.kept_as_of = of.start.decided();
    of.keep({});
  }
}

void ShardState::apply_incarnation(const EntryHeader& header) {
  const bool after_cut = header.epoch.value == 1;
  if (!after_cut) return;
  for (auto& [id, partition] : partitions_) {
    announce_change(partition);
    if (partition.epochs.last().value >= 0 && partition.epochs.last().value < INT32_MAX)
      partition.epochs.begin(LeaderEpoch{partition.epochs.last().value + 1}, partition.queue.end());
  }
}

/// Each piece says what is so where it stands; only all of them together say what is no more.
void ShardState::apply_snapshot(const EntryHeader& header, ByteView payload) {
  const bool last = header.count == 1;
  const auto piece = decode_snapshot_piece(payload, last);
  const std::int64_t number = header.base.value;
  if (piece)
    for (const PartitionRecord& record : piece->partitions) apply_record(record);
  if (number == 0) {
    listing_ = Listing{.first_piece = header.position};
    ++listing_count_;
  }
  const bool goes_on =
      piece && listing_ && number == listing_->pieces && (number == 0 || piece->first_piece == listing_->first_piece);
  if (!goes_on) return listing_.reset();
  ++listing_->pieces;
  for (const PartitionRecord& record : piece->partitions)
    index_.find(record.topic, record.queue)->listed_in = listing_count_;
  if (last) complete_snapshot(piece->files);
}

void ShardState::complete_snapshot(const std::vector<LogPosition>& files) {
  std::vector<PartitionId> dead;
  for (const auto& [id, partition] : partitions_)
    if (partition.listed_in != listing_count_) dead.push_back(id);
  for (const PartitionId id : dead) erase(id, LogPosition{0});
  kept_ = {files.begin(), files.end()};
  snapshot_position_ = listing_->first_piece;
  listing_.reset();
}

void ShardState::apply_record(const PartitionRecord& record) {
  EntryHeader of;
  of.topic = record.topic;
  of.queue = record.queue;
  of.base = record.start;
  ShardPartition& known = spoken_of(of);
  known.identity->provisional = false;
  known.indexing = record.indexing;
  if (known.identity->name != record.name) known.identity->name = record.name;
  if (known.queue.end() < record.start) known.queue.reset(record.start);
  if (known.queue.end() < record.end) known.queue.append_lost(record.end.value - known.queue.end().value);
  if (known.queue.end() > record.end) truncate(known, record.end);
  if (record.start > known.queue.begin()) known.queue.trim(record.start);
  const Offset start = std::max(record.start, known.queue.begin());
  if (const Offset before = known.start.decided(); before != start) {
    count_slices(known, std::min(before, start), std::max(before, start), before < start ? -1 : 1);
    known.start = StartOffset(start);
    known.identity->start.store(start.value);
  }
  known.epochs = EpochHistory();
  for (const EpochStart& epoch : record.epochs) known.epochs.begin(epoch.epoch, epoch.start);
  if (record.kept_as_of == kKeptIsNotSaid) return;
  known.kept_as_of = record.kept_as_of;
  known.keep(record.kept);
}

void ShardState::restore(std::uint32_t incarnation, std::int64_t append_time) {
  incarnation_ = incarnation;
  append_time_ = append_time;
}

ShardPartition& ShardState::restore(const PartitionRecord& record, ConsumeQueue queue) {
  ShardPartition& made = create(record.topic, record.queue, record.start);
  made.indexing = record.indexing;
  made.identity->name = record.name;
  made.queue = std::move(queue);
  for (const EpochStart& epoch : record.epochs) made.epochs.begin(epoch.epoch, epoch.start);
  made.kept_as_of = record.kept_as_of;
  made.keep(record.kept);
  return made;
}

}  // namespace braid::storage
