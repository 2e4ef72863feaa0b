#include "storage/commitlog/commit_log_store.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/base/check.h"
#include "storage/commitlog/format/control_entry.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/errors.h"

namespace braid::storage {

using protocol::check;

/// A kept state up to this size, about 20 producers, is also appended on a full disk.
constexpr std::size_t kEssentialStateBytesMax = 4096;

namespace {

EntryHeader with_next_epoch(EntryHeader truncation, NextEpoch epoch) {
  if (!epoch) return truncation;
  truncation.count |= kTruncationStartsEpoch;
  truncation.epoch = *epoch;
  return truncation;
}

}  // namespace

CommitLogStore::CommitLogStore(FileSystem& files, CommitLogOptions options, const Identity& identity,
                               std::unique_ptr<FileLock> lock, RecoveredShard recovered)
    : files_(files),
      options_(options),
      identity_(identity),
      geometry_{identity.file_bytes},
      lock_(std::move(lock)),
      report_(std::move(recovered.report)),
      state_(std::move(recovered.state)),
      tail_(geometry_, {options_.slab_bytes, options_.tail_bytes}),
      progress_(recovered.end),
      room_({geometry_, options_.tail_bytes, options_.essential_bytes}, recovered.end),
      appender_({geometry_, identity.seed, state_.incarnation() + 1}, tail_, progress_, room_),
      control_(appender_, progress_, state_),
      log_files_(files, kOpenLogFilesMax),
      queue_files_(files, options_.open_queue_files_max),
      queues_(files, queue_files_, "consumequeue"),
      reader_(
          {geometry_, identity.seed, std::min(geometry_.entry_bytes_max(), identity.unsynced_bytes_max), recovered.end},
          tail_, log_files_, queues_),
      space_reserve_(files),
      blocks_(files, tail_, progress_, room_, space_reserve_,
              {.geometry = geometry_,
               .store = identity.store,
               .seed = identity.seed,
               .piece_bytes = options_.prepared_piece_bytes,
               .ahead_bytes_min = options_.prepared_bytes_min,
               .ahead_bytes_max = options_.prepared_bytes_max,
               .essential_bytes = options_.essential_bytes,
               .pooled_files_max = options_.pooled_files_max}),
      queue_write_out_(files, queues_, progress_, state_, {options_.queue_memory_bytes, options_.queue_round_bytes}),
      queue_repair_({.files = files,
                     .queues = queues_,
                     .reader = reader_,
                     .progress = progress_,
                     .state = state_,
                     .report = report_,
                     .geometry = geometry_,
                     .store = identity.store,
                     .seed = identity.seed,
                     .step_bytes = options_.queue_rebuild_step_bytes},
                    {std::move(recovered.unchecked_queues), recovered.unchecked_slot}),
      dead_files_({.files = files,
                   .open_files = log_files_,
                   .tail = tail_,
                   .progress = progress_,
                   .state = state_,
                   .control = control_,
                   .blocks = blocks_,
                   .geometry = geometry_},
                  std::move(recovered.freed), recovered.end),
      checkpoint_sequence_(recovered.checkpoint_sequence),
      checkpoint_slot_(recovered.checkpoint_slot),
      checkpointed_(report_.scanned_from),
      idle_end_(recovered.end),
      marked_end_(recovered.end) {}

Result<Created> CommitLogStore::create(const PartitionSpec& spec) {
  if (state_.find(spec.topic, spec.queue)) return make_error_code(StorageErrc::partition_exists);
  EntryHeader header;
  header.type = EntryType::kCreated;
  header.topic = spec.topic;
  header.queue = spec.queue;
  header.base = spec.start;
  TRY(const LogPosition end, control_.append(header, encode_created(0, spec.name)));
  const PartitionId created = *state_.find(spec.topic, spec.queue);
  queue_formats_.created(created);
  return Created{created, end};
}

Result<LogPosition> CommitLogStore::remove(PartitionId partition) {
  const ShardPartition* const found = state_.partition(partition);
  if (found == nullptr) return make_error_code(StorageErrc::unknown_partition);
  TRY(const LogPosition end, control_.append(about(*found, EntryType::kRemoved, {})));
  dead_files_.look_again();
  return end;
}

std::optional<PartitionId> CommitLogStore::find(const TopicId& topic, QueueId queue) const {
  return state_.find(topic, queue);
}

std::vector<PartitionId> CommitLogStore::partitions() const {
  std::vector<PartitionId> all;
  for (const auto& [id, partition] : state_.partitions()) all.push_back(id);
  return all;
}

PartitionView CommitLogStore::view(PartitionId partition) const {
  const ShardPartition* const found = state_.partition(partition);
  check(found != nullptr, "the partition exists");
  const std::int64_t size_bytes = found->slices.bytes_from(found->start.decided());
  return {.topic = found->identity->topic,
          .name = found->identity->name,
          .queue = found->identity->queue,
          .start = found->start.shown(progress_.synced()),
          .end = found->queue.end(),
          .size_bytes = size_bytes,
          .epochs = found->epochs.starts(),
          .kept_as_of = found->kept_as_of,
          .kept_state = found->kept()};
}

LogFootprint CommitLogStore::footprint() const {
  const LogPosition end = tail_.end();
  const bool is_begun = state_.files().contains(geometry_.file_of(end));
  std::int64_t unused_bytes = is_begun ? geometry_.next_file(end).value - end.value : 0;
  for (const auto& [file, bytes] : skipped_bytes_) unused_bytes += state_.files().contains(file) ? bytes : 0;
  const LogReader::FileBytes reads = reader_.bytes_from_files();
  return {.bytes = static_cast<std::int64_t>(state_.files().size()) * geometry_.file_bytes - unused_bytes,
          .checkpoint = checkpointed_,
          .read_bytes = reads.read,
          .asked_bytes = reads.asked};
}

Result<Reservation> CommitLogStore::reserve(std::size_t bytes, Purpose purpose) {
  if (purpose != Purpose::kEssential && space_reserve_.is_released() && !progress_.failed())
    return make_error_code(StorageErrc::disk_full);
  return appender_.reserve(static_cast<std::int64_t>(bytes), purpose);
}

std::size_t CommitLogStore::entry_bytes(std::size_t batch_bytes) const {
  return static_cast<std::size_t>(entry_size(static_cast<std::int64_t>(batch_bytes)));
}

Appended CommitLogStore::append(PartitionId partition, const Batch& batch, Reservation& reservation) {
  ShardPartition* const to = state_.partition(partition);
  check(to != nullptr, "the partition exists");
  check(batch.epoch >= to->epochs.last(), "leader epochs don't fall");
  EntryHeader header = header_of_batch(batch.bytes);
  header.topic = to->identity->topic;
  header.queue = to->identity->queue;
  header.epoch = batch.epoch;
  header.base = to->queue.end();
  header.append_time = std::max(batch.now.milliseconds, state_.append_time());
  header = appender_.append_batch(header, batch.bytes, batch.durability == Durability::kSynced, batch.loan);
  reservation.spend(static_cast<std::size_t>(header.size_bytes));
  const std::size_t waiting_before = to->queue.waiting_bytes();
  state_.apply(header, {}, batch.tag_hashes, progress_.synced());
  blocks_.appended(header.size_bytes);
  if (geometry_.place_in_file(header.position) == kSuperblockBytes) dead_files_.look_again();
  queue_write_out_.grown(*to, waiting_before, header.count);
  return {header.base, to->queue.end(), header.position, header.end()};
}

Result<LogPosition> CommitLogStore::start_epoch(PartitionId partition, LeaderEpoch epoch) {
  const ShardPartition* const of = state_.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  check(epoch > of->epochs.last(), "leader epochs rise");
  EntryHeader header = about(*of, EntryType::kEpochStarted, of->queue.end());
  header.epoch = epoch;
  return control_.append(header);
}

Result<LogPosition> CommitLogStore::truncate(PartitionId partition, Offset end, NextEpoch epoch) {
  const ShardPartition* const of = state_.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (end < of->start.decided() || end > of->queue.end()) return make_error_code(StorageErrc::offset_out_of_range);
  Offset whole = end;
  if (end > of->queue.begin() && end < of->queue.end()) {
    TRY(whole, batch_base(*of, end));
    whole = std::max(whole, of->start.decided());
  }
  if (whole != end) epoch.reset();
  TRY(const LogPosition answered, control_.append(with_next_epoch(about(*of, EntryType::kTruncated, whole), epoch)));
  dead_files_.look_again();
  return answered;
}

Result<LogPosition> CommitLogStore::reset(PartitionId partition, Offset start, NextEpoch epoch) {
  const ShardPartition* const of = state_.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (start.value < 0 || start.value > kQueueOffsetEnd) return make_error_code(StorageErrc::offset_out_of_range);
  const Offset before = of->start.decided();
  EntryHeader header = about(*of, EntryType::kTruncated, start);
  header.count = kTruncationResets;
  TRY(const LogPosition answered, control_.append(with_next_epoch(header, epoch)));
  queue_trim_.trimmed(partition, before, start, answered);
  dead_files_.look_again();
  return answered;
}

Result<LogPosition> CommitLogStore::trim(PartitionId partition, Offset start) {
  const ShardPartition* const of = state_.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (start > of->queue.end()) return make_error_code(StorageErrc::offset_out_of_range);
  if (start <= of->start.decided()) return LogPosition{0};
  const std::size_t files = of->slices.living(of->start.decided()).size();
  const Offset before = of->start.decided();
  TRY(const LogPosition answered, control_.append(about(*of, EntryType::kStartMoved, start)));
  queue_trim_.trimmed(partition, before, start, answered);
  if (of->slices.living(start).size() < files) dead_files_.look_again();
  return answered;
}

Result<ReadPlan> CommitLogStore::plan_read(PartitionId partition, const ReadRequest& request) {
  const ShardPartition* const from = state_.partition(partition);
  if (from == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (request.from < from->start.decided() || request.from > from->queue.end())
    return make_error_code(StorageErrc::offset_out_of_range);
  auto planned = plan_of(*from, request, progress_.written());
  const bool from_memory =
      request.from >= planned->files_end && (planned->extents.empty() || tail_.holds(planned->extents.front().begin));
  return ReadPlan{partition, request, from->identity->generation.load(), from_memory, std::move(planned)};
}

Offset CommitLogStore::find_time(PartitionId partition, std::int64_t timestamp) const {
  const ShardPartition* const in = state_.partition(partition);
  check(in != nullptr, "the partition exists");
  const Offset start = std::max(in->start.decided(), in->start.shown(progress_.synced()));
  for (const Slice& slice : in->slices.living(start)) {
    if (slice.timestamp_max < timestamp) continue;
    const Offset from = std::max(slice.first, start);
    if (from < in->queue.written_end()) return from;
    return in->queue.find_time(timestamp, from).value_or(in->queue.end());
  }
  return in->queue.end();
}

void CommitLogStore::keep_state(PartitionId partition, Offset as_of, ByteView state) {
  ShardPartition* const of = state_.partition(partition);
  check(of != nullptr && as_of <= of->queue.end(), "state is kept of records that are there");
  of->kept_as_of = as_of;
  of->keep(state);
  kept_changed_ = true;
}

Result<LogPosition> CommitLogStore::persist_state(PartitionId partition) {
  const ShardPartition* const of = state_.partition(partition);
  if (of == nullptr) return make_error_code(StorageErrc::unknown_partition);
  const Bytes payload = encode_kept_state({of->kept_as_of, of->kept()});
  // The blocks that are kept back on a full disk must suffice for the deletions themselves.
  if (payload.size() > kEssentialStateBytesMax) {
    const Result<Reservation> room = reserve(entry_bytes(payload.size()), Purpose::kProduce);
    if (room.has_error() && room.error() != make_error_code(StorageErrc::not_yet)) return room.error();
  }
  return control_.append(about(*of, EntryType::kStartMoved, of->start.decided()), payload);
}

EntryHeader CommitLogStore::about(const ShardPartition& partition, EntryType type, Offset base) {
  EntryHeader header;
  header.type = type;
  header.topic = partition.identity->topic;
  header.queue = partition.identity->queue;
  header.base = base;
  return header;
}

/// Of the batch that holds `within`: from the queue where it is in memory, else from the entry's header.
Result<Offset> CommitLogStore::batch_base(const ShardPartition& partition, Offset within) {
  LogPosition position;
  if (within >= partition.queue.written_end()) {
    position = partition.queue.find(within)->run.position;
    if (position.value == 0) return within;  // lost records are no batch any more
  } else {
    std::array<QueueUnit, 1> unit;
    const PartitionIdentity& identity = *partition.identity;
    const auto unit_read = queues_.read(identity.queue_name(), within, unit);
    if (unit_read.has_error()) {
      reader_.doubt(identity);
      return unit_read.error();
    }
    position = LogPosition{unit[0].position};
  }
  EntryHeaderBytes bytes;
  if (!tail_.copy(position, bytes)) {
    TRY(const std::shared_ptr<File> file, log_files_.open_to_read(log_file_path(geometry_.file_of(position))));
    TRY(const std::size_t read, file->read(static_cast<std::uint64_t>(geometry_.place_in_file(position)), bytes));
    if (read != bytes.size()) return make_error_code(StorageErrc::corrupt);
  }
  const ReadHeader read = read_header(bytes, identity_.seed, position);
  const EntryHeader& header = read.header;
  const bool is_right = read.fault == HeaderFault::kNone && header.topic == partition.identity->topic &&
                        header.queue == partition.identity->queue && header.base <= within &&
                        within.value - header.base.value < header.count;
  if (is_right) return header.base;
  reader_.doubt(*partition.identity);
  return make_error_code(StorageErrc::corrupt);
}

}  // namespace braid::storage
