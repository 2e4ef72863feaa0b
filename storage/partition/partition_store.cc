// The operations of a PartitionStore on its partitions.
#include "storage/partition/partition_store.h"

#include <algorithm>
#include <cctype>
#include <cstring>

#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/partition/partition_directory.h"
#include "storage/segment/readable_offset.h"

namespace braid::storage {
namespace {

ReadBatches copy_batches(std::span<const BufferedBatch> batches) {
  std::size_t size = 0;
  for (const BufferedBatch& batch : batches) size += batch.size;
  ReadBatches result;
  result.memory.resize(size);
  result.batches.reserve(batches.size());
  std::byte* next = result.memory.data();
  for (const BufferedBatch& batch : batches) {
    std::memcpy(next, batch.data.get(), batch.size);
    result.batches.emplace_back(next, batch.size);
    next += batch.size;
  }
  return result;
}

std::string folded_directory_name(std::string name) {
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return name;
}

}  // namespace

/// Either batches in memory or segments to read.
struct PartitionStore::Read {
  std::shared_ptr<const PartitionLog> log;
  protocol::RecycledVector<BufferedBatch> recent;
  std::shared_ptr<const SegmentList> files;
};

PartitionId PartitionStore::add(std::shared_ptr<PartitionLog> log) {
  const CatalogEntry entry = log->snapshot();
  const PartitionId id{next_id_++};
  ids_.emplace(std::pair(entry.spec.topic, entry.spec.queue), id);
  directories_.insert(folded_directory_name(entry.directory));
  partitions_.emplace(
      id, Partition{std::move(log), entry.spec, StartOffset(entry.spec.start), entry.end(), entry.epochs, entry.kept});
  return id;
}

Result<PartitionStore::Partition*> PartitionStore::lookup(PartitionId partition) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return make_error_code(StorageErrc::unknown_partition);
  return &found->second;
}

const PartitionStore::Partition& PartitionStore::existing(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  protocol::check(found != partitions_.end(), "the partition exists");
  return found->second;
}

Offset PartitionStore::valid_end(const Partition& partition) const {
  return progress().written < partition.truncated_at ? partition.valid_end : Offset{INT64_MAX};
}

// A batch leaves memory only once it is written, and with it every truncation that came before it.
Result<Offset> PartitionStore::batch_base(PartitionId partition, Offset offset) const {
  if (offset == existing(partition).end) return offset;
  const auto recent = recent_.find(partition, {offset, Offset{offset.value + 1}});
  if (!recent.empty()) return recent.front().base;
  const std::shared_ptr<const SegmentList> files = segment_files(partition);
  for (const auto& segment : *files) {
    TRY(const std::optional<LocatedBatch> located, segment->locate(offset));
    if (located) return located->batch.base;
  }
  return offset;
}

Result<LogPosition> PartitionStore::submit(PartitionChange change) {
  TRY(Reservation reservation, reserve(entry_bytes(0), Purpose::kEssential));
  reservation.spend(entry_bytes(0));
  return queue_.change(std::move(change));
}

Result<Created> PartitionStore::create(const PartitionSpec& spec) {
  if (find(spec.topic, spec.queue)) return make_error_code(StorageErrc::partition_exists);
  // After a crash, a re-created topic can appear before its predecessor has been removed. A name that differs only
  // in case is taken too, because the file system may ignore case, and another broker may have accepted the topic.
  const bool name_taken = directories_.contains(folded_directory_name(partition_directory_name(spec, false)));
  CatalogEntry entry{
      .directory = partition_directory_name(spec, name_taken), .spec = spec, .kept = {.as_of = spec.start}};
  const auto log = std::make_shared<PartitionLog>(cache_, std::move(entry));
  TRY(const LogPosition position, submit({.kind = PartitionChange::Kind::kCreate, .log = log}));
  budget_.charge(Purpose::kMetadata, kNewPartitionBytes);
  return Created{add(log), position};
}

Result<LogPosition> PartitionStore::remove(PartitionId partition) {
  TRY(const Partition* const found, lookup(partition));
  ++found->log->generation;  // before the writer can touch the files
  TRY(const LogPosition position, submit({.kind = PartitionChange::Kind::kRemove, .log = found->log}));
  ids_.erase({found->spec.topic, found->spec.queue});
  directories_.erase(directories_.find(folded_directory_name(found->log->directory())));
  recent_.forget(partition);
  partitions_.erase(partition);
  return position;
}

std::optional<PartitionId> PartitionStore::find(const TopicId& topic, QueueId queue) const {
  const auto found = ids_.find({topic, queue});
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<PartitionId> PartitionStore::partitions() const {
  std::vector<PartitionId> all;
  all.reserve(ids_.size());
  for (const auto& [key, id] : ids_) all.push_back(id);
  return all;
}

PartitionView PartitionStore::view(PartitionId partition) const {
  const Partition& found = existing(partition);
  return {.topic = found.spec.topic,
          .name = found.spec.name,
          .queue = found.spec.queue,
          .start = found.start.shown(progress().synced),
          .end = found.end,
          .size_bytes = found.log->size_bytes,
          .epochs = found.epochs.starts(),
          .kept_as_of = found.kept.as_of,
          .kept_state = found.kept.bytes};
}

std::shared_ptr<const SegmentList> PartitionStore::segment_files(PartitionId partition) const {
  const Partition& found = existing(partition);
  const Offset end = valid_end(found);  // first, because the writer may finish in between
  std::shared_ptr<const SegmentList> all = found.log->segments();
  if (all->empty() || all->back()->info().base < end) return all;
  auto valid = std::make_shared<SegmentList>(*all);
  std::erase_if(*valid, [&](const auto& segment) { return segment->info().base >= end; });
  return valid;
}

std::vector<SegmentInfo> PartitionStore::segments(PartitionId partition) const {
  const Offset end = valid_end(existing(partition));
  const std::shared_ptr<const SegmentList> list = segment_files(partition);
  std::vector<SegmentInfo> infos(list->size());
  std::ranges::transform(*list, infos.begin(), &Segment::info);
  if (!infos.empty()) infos.back().end = std::min(infos.back().end, end);
  return infos;
}

Result<Reservation> PartitionStore::reserve(std::size_t bytes, Purpose purpose) {
  const Progress state = progress();
  if (state.failed) return make_error_code(StorageErrc::failed);
  if (bytes > static_cast<std::size_t>(file_bytes())) return make_error_code(StorageErrc::too_large);
  if (state.waits_for_space) return make_error_code(StorageErrc::disk_full);
  return budget_.reserve(bytes, purpose);
}

Appended PartitionStore::append(PartitionId partition, const Batch& batch, Reservation& reservation) {
  const Result<Partition*> found = lookup(partition);
  protocol::check(found.has_value(), "the partition exists");
  Partition& to = **found;
  const std::size_t bytes = entry_bytes(batch.bytes.size());
  reservation.spend(bytes);
  recent_.evict(progress().written);
  const BufferedBatch copy = recent_.copy(batch, to.end);
  to.epochs.begin(batch.epoch, copy.base);
  to.end = copy.end;
  to.log->size_bytes += static_cast<std::int64_t>(copy.size);
  Batch sized = batch;
  if (!budget_.lacks_inodes())
    sized.segments.bytes = budget_.volume().segment_bytes(batch.segments.bytes, to.log->size_bytes);
  const LogPosition position = queue_.append(to.log, to.slot, copy.bytes(), sized);
  recent_.add(partition, copy, position);
  return {copy.base, copy.end, LogPosition{position.value - static_cast<std::int64_t>(bytes)}, position};
}

Result<LogPosition> PartitionStore::start_epoch(PartitionId partition, LeaderEpoch epoch) {
  TRY(Partition* const found, lookup(partition));
  TRY(const LogPosition position, submit({PartitionChange::Kind::kStartEpoch, found->log, found->end, epoch}));
  found->epochs.begin(epoch, found->end);
  return position;
}

Result<LogPosition> PartitionStore::truncate(PartitionId partition, Offset end, NextEpoch epoch) {
  TRY(Partition* const found, lookup(partition));
  if (end < found->start.decided() || end > found->end) return make_error_code(StorageErrc::offset_out_of_range);
  TRY(const Offset base, batch_base(partition, end));
  const Offset whole = std::max(base, found->start.decided());
  const LeaderEpoch next = epoch && whole == end ? *epoch : LeaderEpoch{-1};
  end = whole;
  ++found->log->generation;  // before the writer can touch the files
  TRY(const LogPosition position, submit({PartitionChange::Kind::kTruncate, found->log, end, next}));
  recent_.truncate(partition, end);
  found->valid_end = std::min(valid_end(*found), end);
  found->truncated_at = position;
  found->end = end;
  found->epochs.truncate(end);
  if (next > found->epochs.last()) found->epochs.begin(next, end);
  if (found->kept.as_of > end) found->kept = {.as_of = found->start.decided()};
  return position;
}

Result<LogPosition> PartitionStore::reset(PartitionId partition, Offset start, NextEpoch epoch) {
  TRY(Partition* const found, lookup(partition));
  if (start.value < 0) return make_error_code(StorageErrc::offset_out_of_range);
  ++found->log->generation;  // before the writer can touch the files
  TRY(Reservation reservation, reserve(3 * entry_bytes(0), Purpose::kEssential));
  reservation.spend(3 * entry_bytes(0));
  // The old segments go first, because recovery would adopt one that begins at the new start. The log shrinks
  // towards that offset from both sides, so that a crash in between never leaves an end below both the old and the new.
  const Offset nearest = std::clamp(start, found->start.decided(), found->end);
  const LeaderEpoch next = epoch.value_or(LeaderEpoch{-1});
  LeaderEpoch interim{-1};
  if (nearest <= start) interim = nearest == start ? next : found->epochs.last();
  queue_.change({PartitionChange::Kind::kTrim, found->log, nearest});
  queue_.change({PartitionChange::Kind::kTruncate, found->log, nearest, interim});
  const LogPosition position = queue_.change({PartitionChange::Kind::kReset, found->log, start, next});
  recent_.forget(partition);
  found->start = StartOffset(start);
  found->end = start;
  found->epochs = {};
  if (epoch) found->epochs.begin(*epoch, start);
  found->kept = {.as_of = start};
  found->valid_end = Offset{0};
  found->truncated_at = position;
  return position;
}

Result<LogPosition> PartitionStore::trim(PartitionId partition, Offset start) {
  TRY(Partition* const found, lookup(partition));
  if (start > found->end) return make_error_code(StorageErrc::offset_out_of_range);
  if (start <= found->start.decided()) return LogPosition{0};
  TRY(const LogPosition position, submit({PartitionChange::Kind::kTrim, found->log, start}));
  found->start.move(start, position, progress().synced);
  found->epochs.trim(start);
  return position;
}

void PartitionStore::keep_state(PartitionId partition, Offset as_of, ByteView state) {
  const Result<Partition*> found = lookup(partition);
  protocol::check(found.has_value() && as_of <= (*found)->end, "kept state describes existing records");
  Partition& of = **found;
  of.kept = {as_of, Bytes(state.begin(), state.end())};
  queue_.keep(of.log, of.slot, of.kept);
}

Result<LogPosition> PartitionStore::persist_state(PartitionId partition) {
  TRY(const Partition* const found, lookup(partition));
  TRY(const LogPosition position, submit({.kind = PartitionChange::Kind::kCommit, .log = found->log}));
  queue_.end_group();
  return position;
}

std::optional<FilePosition> PartitionStore::locate(const ReadPlan& plan) {
  const Read& source = *static_cast<const Read*>(plan.source.get());
  return source.files == nullptr ? std::nullopt : find_damage_in(*source.files, plan.request);
}

std::optional<Offset> PartitionStore::find_readable(const ReadPlan& plan, Offset damaged) {
  const Read& source = *static_cast<const Read*>(plan.source.get());
  if (source.files == nullptr || source.files->empty()) return std::nullopt;
  for (const std::shared_ptr<Segment>& segment : *source.files)
    if (const std::optional<Offset> found = find_readable_in(segment, damaged)) return found;
  return source.files->back()->info().end;
}

Result<ReadPlan> PartitionStore::plan_read(PartitionId partition, const ReadRequest& request) {
  TRY(const Partition* const found, lookup(partition));
  if (request.from < found->start.decided() || request.from > found->end)
    return make_error_code(StorageErrc::offset_out_of_range);
  ReadRequest visible = request;
  visible.end = std::min({request.end, found->end, valid_end(*found), found->log->end()});
  auto source = std::allocate_shared<Read>(protocol::RecyclingAllocator<Read>());
  source->log = found->log;
  if (visible.from < visible.end) {
    if (!visible.timestamp_min) source->recent = recent_.find(partition, visible);
    if (source->recent.empty()) source->files = found->log->segments();
  }
  const bool from_memory = source->files == nullptr;
  return ReadPlan{partition, visible, found->log->generation, from_memory, std::move(source)};
}

Result<ReadBatches> PartitionStore::read(const ReadPlan& plan) {
  const Read& source = *static_cast<const Read*>(plan.source.get());
  Result<ReadBatches> result =
      source.files == nullptr ? copy_batches(source.recent) : read_segments(*source.files, plan.request, plan.mappings);
  if (source.log->generation != plan.generation) return make_error_code(StorageErrc::stale_read);
  if (result.has_error() && is_missing(result.error())) return make_error_code(StorageErrc::corrupt);
  if (source.files != nullptr && result.has_value()) served_bytes_ += result->memory.size();
  return result;
}

/// Finds the segment. A read with ReadRequest::timestamp_min continues with its time index.
Offset PartitionStore::find_time(PartitionId partition, std::int64_t timestamp) const {
  const Partition& found = existing(partition);
  Offset first = std::min({valid_end(found), found.log->end()});
  for (const SegmentInfo& segment : segments(partition))
    if (segment.timestamp_max >= timestamp) first = std::min(first, segment.base);
  return std::clamp(first, found.start.decided(), found.end);
}

}  // namespace braid::storage
