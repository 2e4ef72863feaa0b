#include "storage/commitlog/commit_log_store.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"
#include "storage/commitlog/format/control_entry.h"
#include "storage/commitlog/read/log_reader.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/errors.h"

namespace braid::storage {

using protocol::check;

namespace {

EntryHeader header_about(const ShardPartition& partition, EntryType type, Offset base) {
  EntryHeader header;
  header.type = type;
  header.topic = partition.identity->topic;
  header.queue = partition.identity->queue;
  header.base = base;
  return header;
}

EntryHeader with_next_epoch(EntryHeader truncation, NextEpoch epoch) {
  if (!epoch) return truncation;
  truncation.count |= kTruncationStartsEpoch;
  truncation.epoch = *epoch;
  return truncation;
}

}  // namespace

Result<Created> CommitLogStore::create(const PartitionSpec& spec) {
  if (shard_.state.find(spec.topic, spec.queue)) return make_error_code(StorageErrc::partition_exists);
  EntryHeader header;
  header.type = EntryType::kCreated;
  header.topic = spec.topic;
  header.queue = spec.queue;
  header.base = spec.start;
  TRY(const LogPosition end, shard_.control.append(header, encode_created(0, spec.name)));
  const PartitionId created = *shard_.state.find(spec.topic, spec.queue);
  shard_.room.charge(Purpose::kMetadata, kNewPartitionBytes);
  queue_formats().created(created);
  return Created{created, end};
}

Result<LogPosition> CommitLogStore::remove(PartitionId partition) {
  const ShardPartition* const found = shard_.state.partition(partition);
  if (found == nullptr) return make_error_code(StorageErrc::unknown_partition);
  TRY(const LogPosition end, shard_.control.append(header_about(*found, EntryType::kRemoved, {})));
  background_.records_died();
  return end;
}

std::vector<PartitionId> CommitLogStore::partitions() const { return shard_.state.partition_ids(); }

PartitionView CommitLogStore::view(PartitionId partition) const {
  const ShardPartition* const found = shard_.state.partition(partition);
  check(found != nullptr, "the partition exists");
  return {.topic = found->identity->topic,
          .name = found->identity->name,
          .queue = found->identity->queue,
          .start = found->start.shown(shard_.progress.synced()),
          .end = found->queue.end(),
          .size_bytes = found->living.bytes,
          .epochs = found->epochs.starts(),
          .kept_as_of = found->kept_as_of,
          .kept_state = found->kept()};
}

LogFootprint CommitLogStore::footprint() const {
  const LogReader::FileBytes reads = shard_.reader->bytes_from_files();
  return {.bytes = background_.log_bytes(),
          .checkpoint = background_.checkpoints().stored(),
          .read_bytes = reads.read,
          .asked_bytes = reads.asked,
          .file_bytes = background_.closing_file_bytes()};
}

Result<Reservation> CommitLogStore::reserve(std::size_t bytes, Purpose purpose) {
  return shard_.appender.reserve(static_cast<std::int64_t>(bytes), purpose);
}

std::size_t CommitLogStore::entry_bytes(std::size_t batch_bytes) const {
  return static_cast<std::size_t>(entry_size(static_cast<std::int64_t>(batch_bytes)));
}

Appended CommitLogStore::append(PartitionId partition, const Batch& batch, Reservation& reservation) {
  ShardPartition* const to = shard_.state.partition(partition);
  check(to != nullptr, "the partition exists");
  check(batch.epoch >= to->epochs.last(), "leader epochs don't fall");
  EntryHeader header = header_of_batch(batch.bytes);
  header.topic = to->identity->topic;
  header.queue = to->identity->queue;
  header.epoch = batch.epoch;
  header.base = to->queue.end();
  header.append_time = std::max(batch.now.milliseconds, shard_.state.append_time());
  header = shard_.appender.append_batch(header, batch.bytes, batch.durability == Durability::kSynced, batch.loan);
  reservation.spend(static_cast<std::size_t>(header.size_bytes));
  const std::size_t waiting_before = to->queue.waiting_bytes();
  shard_.state.apply(header, {}, batch.tag_hashes, shard_.progress.synced());
  background_.appended(*to, header, waiting_before);
  return {header.base, to->queue.end(), header.position, header.end()};
}

Result<LogPosition> CommitLogStore::start_epoch(PartitionId partition, LeaderEpoch epoch) {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  check(epoch > of->epochs.last(), "leader epochs rise");
  EntryHeader header = header_about(*of, EntryType::kEpochStarted, of->queue.end());
  header.epoch = epoch;
  return shard_.control.append(header);
}

Result<LogPosition> CommitLogStore::truncate(PartitionId partition, Offset end, NextEpoch epoch) {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (end < of->start.decided() || end > of->queue.end()) return make_error_code(StorageErrc::offset_out_of_range);
  Offset whole = end;
  if (end > of->queue.begin() && end < of->queue.end()) {
    TRY(whole, shard_.reader->batch_base(*of, end));
    whole = std::max(whole, of->start.decided());
  }
  if (whole != end) epoch.reset();
  TRY(const LogPosition answered,
      shard_.control.append(with_next_epoch(header_about(*of, EntryType::kTruncated, whole), epoch)));
  background_.records_died();
  return answered;
}

Result<LogPosition> CommitLogStore::reset(PartitionId partition, Offset start, NextEpoch epoch) {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (start.value < 0 || start.value > kQueueOffsetEnd) return make_error_code(StorageErrc::offset_out_of_range);
  const Offset before = of->start.decided();
  EntryHeader header = header_about(*of, EntryType::kTruncated, start);
  header.count = kTruncationResets;
  TRY(const LogPosition answered, shard_.control.append(with_next_epoch(header, epoch)));
  background_.start_moved(*of, before, /*had_files=*/true, answered);
  background_.records_died();
  return answered;
}

Result<LogPosition> CommitLogStore::trim(PartitionId partition, Offset start) {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (start > of->queue.end()) return make_error_code(StorageErrc::offset_out_of_range);
  if (start <= of->start.decided()) return LogPosition{0};
  const std::int64_t files = of->living.slices;
  const bool had_files = of->queue.uses_files();
  const Offset before = of->start.decided();
  TRY(const LogPosition answered, shard_.control.append(header_about(*of, EntryType::kStartMoved, start)));
  // A small volume cannot afford 6 MB of dead units for each partition, so its queues shrink as they do with
  // relocation.
  if (background_.closing_file_bytes() < file_bytes()) background_.note_relocated(partition);
  background_.start_moved(*of, before, had_files, answered);
  if (of->living.slices < files) background_.records_died();
  return answered;
}

Result<ReadPlan> CommitLogStore::plan_read(PartitionId partition, const ReadRequest& request) {
  const ShardPartition* const from = shard_.state.partition(partition);
  if (from == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (request.from < from->start.decided() || request.from > from->queue.end())
    return make_error_code(StorageErrc::offset_out_of_range);
  ReadRequest looked_up = request;
  looked_up.bytes_max = shard_.reader->lookup_bytes(request);
  auto planned = plan_of(*from, looked_up, shard_.progress.written());
  const bool from_memory = request.from >= planned->files_end &&
                           (planned->extents.empty() || shard_.tail.holds(planned->extents.front().begin));
  return ReadPlan{partition, request, from->identity->generation.load(), from_memory, std::move(planned)};
}

Result<ReadBatches> CommitLogStore::read(const ReadPlan& plan) { return shard_.reader->read(plan); }

ReadResults CommitLogStore::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  return shard_.reader->read_many(plans, budget);
}

std::optional<FilePosition> CommitLogStore::locate(const ReadPlan& plan) { return shard_.reader->locate(plan); }

std::optional<Placement> CommitLogStore::estimate_placement(PartitionId partition, Offset from) const {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr || from < of->start.decided() || from >= of->queue.end()) return std::nullopt;
  const auto in_memory = of->queue.find(from);
  if (in_memory && (in_memory->run.size_bytes == 0 || in_memory->run.position >= shard_.tail.begin()))
    return std::nullopt;
  const PartitionSlices::Range living = of->slices.living(from);
  if (living.empty()) return std::nullopt;

  const Slice slice = living.front();
  const auto file_bytes = static_cast<double>(
      std::clamp<std::int64_t>(shard_.tail.end().value - slice.file.value, 1, background_.closing_file_bytes()));
  const double passed = static_cast<double>(std::max(from, slice.first).value - slice.first.value) /
                        static_cast<double>(slice.last.value + 1 - slice.first.value);
  const LogPosition interpolated{slice.file.value + static_cast<std::int64_t>(passed * file_bytes)};
  return Placement{
      .position = in_memory ? in_memory->run.position : of->identity->read_hints.find(from).value_or(interpolated),
      .batch_bytes = static_cast<std::size_t>(slice.bytes / std::max(slice.entries, 1)),
      .share = static_cast<double>(slice.bytes) / file_bytes};
}

Offset CommitLogStore::find_time(PartitionId partition, std::int64_t timestamp) const {
  const ShardPartition* const in = shard_.state.partition(partition);
  check(in != nullptr, "the partition exists");
  const Offset start = std::max(in->start.decided(), in->start.shown(shard_.progress.synced()));
  const PartitionSlices::Range living = in->slices.living(start);
  for (auto next = living.begin(); next != living.end();) {
    if (const SliceRun* const block = next.block(); block != nullptr && block->timestamp_max < timestamp) {
      next.skip_block();
      continue;
    }
    const Slice slice = *next++;
    if (slice.timestamp_max < timestamp) continue;
    const Offset from = std::max(slice.first, start);
    if (from < in->queue.written_end()) return from;
    return in->queue.find_time(timestamp, from).value_or(in->queue.end());
  }
  return in->queue.end();
}

void CommitLogStore::keep_state(PartitionId partition, Offset as_of, ByteView state) {
  ShardPartition* const of = shard_.state.partition(partition);
  check(of != nullptr && as_of <= of->queue.end(), "state is kept of records that are there");
  of->kept_as_of = as_of;
  of->keep(state);
  background_.checkpoints().note_unlogged_change();
}

void CommitLogStore::forget_drops(LogPosition end) {
  std::erase_if(shard_.state.drops(), [end](const auto& drop) { return drop.second <= end; });
}

Result<LogPosition> CommitLogStore::persist_state(PartitionId partition) {
  const ShardPartition* const of = shard_.state.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  const Bytes payload = encode_kept_state({of->kept_as_of, of->kept()});
  return shard_.control.append(header_about(*of, EntryType::kStartMoved, of->start.decided()), payload,
                               Purpose::kProducerState);
}

}  // namespace braid::storage
