#include "broker/tiering/read/remote_read_step.h"

#include <algorithm>
#include <utility>

#include "broker/partition/partition_errc.h"
#include "broker/tiering/read/limits.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {

RemoteReadStep::RemoteReadStep(RemoteLoader& loader, const Partition& partition, protocol::Instant now)
    : loader_(loader),
      state_(*partition.remote()),
      log_{partition_folder(partition.settings().remote->folder, state_.index), state_.manifest, state_.start,
           state_.end},
      owner_(partition.topic().id, state_.index),
      local_start_(partition.view().start),
      now_(now) {}

CachedRange* RemoteReadStep::find(Kind kind, const std::string& name, storage::Offset offset) {
  CachedRange* const entry = loader_.cache(kind).find(name, offset);
  if (entry == nullptr || entry->state != CachedRange::State::kFailed || entry->manifest == log_.manifest) return entry;
  if (entry->failure != ObjectErrorCause::kNotFound && entry->failure != ObjectErrorCause::kDamaged) return entry;
  loader_.cache(kind).erase(*entry);
  // An index of an earlier manifest would lead to the same key again.
  loader_.cache(Kind::kIndex).erase_if([this](const CachedRange& each) {
    return each.owner == owner_ && each.content.object != nullptr && each.manifest != log_.manifest;
  });
  return nullptr;
}

protocol::Result<CachedRange*> RemoteReadStep::await(CachedRange* entry) {
  if (entry == nullptr) return make_error_code(PartitionErrc::remote_pending);
  if (entry->state == CachedRange::State::kReady) return entry;
  loader_.await(*entry);
  if (entry->state != CachedRange::State::kFailed) return make_error_code(PartitionErrc::remote_pending);
  has_failed_ = true;
  entry->is_failure_known = true;
  if (entry->failure == ObjectErrorCause::kNotFound) return make_error_code(PartitionErrc::remote_missing);
  if (entry->failure == ObjectErrorCause::kDamaged) return make_error_code(PartitionErrc::remote_damaged);
  return make_error_code(PartitionErrc::remote_pending);
}

RemoteLoader::Request RemoteReadStep::index_request(std::string name, storage::BatchOffsets offsets,
                                                    CachedRange::Load load) const {
  return {Kind::kIndex, std::move(name), offsets, kRemoteIndexBytesExpected, owner_, log_.manifest, std::move(load)};
}

/// The blocks from `first` on, up to a size, to the offset `end`, or to those that are cached already.
RemoteLoader::Request RemoteReadStep::blocks_request(const Object& object, std::size_t first, std::size_t bytes_max,
                                                     storage::Offset end) {
  RangeCache& cache = loader_.cache(Kind::kBlocks);
  const ObjectIndex& index = object->index;
  if (const CachedRange* const next = cache.find_next(log_.folder, offsets_of(index, {first, first + 1}).base))
    end = std::min(end, next->content.begin);
  bytes_max = std::min({bytes_max, kRemoteRequestBytesMax, cache.capacity_bytes() / 8});
  BlockRange blocks{first, first + 1};
  while (blocks.end < index.blocks.size() && index.blocks[blocks.end - 1].end < end &&
         range_of(index, blocks).bytes < bytes_max)
    ++blocks.end;
  return {Kind::kBlocks,
          log_.folder,
          offsets_of(index, blocks),
          range_of(index, blocks).bytes + object->memory_bytes(),
          owner_,
          object->manifest,
          [object, blocks](ObjectStore& store) { return load_object_blocks(store, object, blocks); }};
}

RemoteBatches RemoteReadStep::read(const RemoteReadRequest& request, storage::ReadBudget& budget) {
  const storage::ReadRequest& wanted = request.read;
  if (wanted.timestamp_min && *wanted.timestamp_min > state_.totals.timestamp_max) return {.next = log_.end};
  CachedRange* const cached = find(Kind::kBlocks, log_.folder, wanted.from);
  if (cached == nullptr) return seek(request);
  const protocol::Result<CachedRange*> ready = await(cached);
  if (ready.has_error()) return {ready.error(), wanted.from};
  return take(*cached, request, budget);
}

protocol::Result<CachedRange*> RemoteReadStep::find_object(const storage::ReadRequest& request) {
  const storage::Offset from = request.from;
  const storage::BatchOffsets offsets{from, storage::Offset{from.value + 1}};
  CachedRange* entry = find(Kind::kIndex, log_.folder, from);
  if (entry == nullptr && request.timestamp_min) {
    std::string name = log_.folder + "time " + std::to_string(*request.timestamp_min);
    entry = find(Kind::kIndex, name, from);
    if (entry != nullptr) return await(entry);
    const auto search = [remote = log_, from, timestamp = *request.timestamp_min](ObjectStore& store) {
      return open_object_by_time(store, remote, from, timestamp);
    };
    return await(loader_.demand(index_request(std::move(name), offsets, search)));
  }
  if (entry != nullptr) return await(entry);
  const auto open = [remote = log_, from](ObjectStore& store) { return open_object_at(store, remote, from); };
  return await(loader_.demand(index_request(log_.folder, offsets, open)));
}

/// Passes over the offsets that need no blocks, and requests the first blocks that are needed.
RemoteBatches RemoteReadStep::seek(const RemoteReadRequest& request) {
  const storage::ReadRequest& wanted = request.read;
  const protocol::Result<CachedRange*> found = find_object(wanted);
  if (found.has_error()) return {found.error(), wanted.from};
  loader_.cache(Kind::kIndex).use(**found, true, now_);
  const Object object = (*found)->content.object;
  if (object == nullptr) return {.next = (*found)->content.end};
  const std::size_t first = object->index.find_block(wanted.from, wanted.timestamp_min.value_or(INT64_MIN));
  if (first == object->index.blocks.size()) return {.next = object->index.end};

  const storage::Offset begin = offsets_of(object->index, {first, first + 1}).base;
  if (begin < wanted.end && find(Kind::kBlocks, log_.folder, begin) == nullptr) {
    const storage::Offset end = std::max(wanted.end, request.ahead_end);
    loader_.demand(blocks_request(object, first, wanted.bytes_max, end));
  }
  if (begin > wanted.from) return {.next = begin};
  return {make_error_code(PartitionErrc::remote_pending), wanted.from};
}

RemoteBatches RemoteReadStep::take(CachedRange& entry, const RemoteReadRequest& request, storage::ReadBudget& budget) {
  const storage::ReadRequest& wanted = request.read;
  const RemoteContent content = entry.content;
  const std::vector<ObjectBatches::Start>& starts = content.batches->starts;
  RemoteBatches taken{.next = wanted.from, .memory = content.batches};
  std::size_t bytes = request.earlier_bytes;
  for (auto next = std::ranges::upper_bound(starts, wanted.from, {}, &ObjectBatches::Start::end);
       next != starts.end() && taken.next < wanted.end; ++next) {
    const protocol::ByteView batch = content.batches->batch(static_cast<std::size_t>(next - starts.begin()));
    if (protocol::RecordBatch(batch).base_offset() >= wanted.end.value) {
      taken.next = wanted.end;
      break;
    }
    taken.is_limited = !budget.take(batch.size(), bytes, wanted.bytes_max);
    if (taken.is_limited) break;
    taken.batches.push_back(batch);
    taken.next = next->end;
    bytes += batch.size();
  }
  if (!taken.batches.empty()) taken.aborted = content.object->index.find_aborted(wanted.from, taken.next);

  RangeCache& cache = loader_.cache(Kind::kBlocks);
  entry.window_bytes = next_window_bytes(entry, cache.capacity_bytes() / 3 * 2, now_);
  entry.is_awaited = false;
  const bool reads_on = taken.next < std::min(local_start_, std::max(wanted.end, request.ahead_end));
  cache.use(entry, taken.next >= content.end || !reads_on, now_);
  if (reads_on)
    read_ahead(content.object, content.end, std::min({request.ahead_end, local_start_, log_.end}), entry.window_bytes);
  return taken;
}

void RemoteReadStep::read_ahead(Object object, storage::Offset from, storage::Offset end, std::size_t window_bytes) {
  const std::size_t request_bytes = std::max(kRemoteAheadRequestBytesMin, window_bytes / kRemoteRequestsPerWindow);
  std::size_t bytes = 0;
  for (std::size_t step = 0; step < kRemoteAheadStepsMax && from < end && bytes < window_bytes; ++step) {
    const std::size_t first = object->index.find_block(from);
    if (first == object->index.blocks.size()) {
      object = open_ahead(*object, end);
      if (object == nullptr) return;
      from = object->index.begin;
      continue;
    }
    CachedRange* entry = find(Kind::kBlocks, log_.folder, from);
    if (entry == nullptr) entry = loader_.load_ahead(blocks_request(object, first, request_bytes, end));
    if (entry == nullptr || entry->state == CachedRange::State::kFailed) return;
    entry->window_bytes = window_bytes;
    bytes += entry->bytes;
    from = entry->content.end;
  }
  // The next index takes a round trip of its own, so it is requested before the window reaches it.
  if (window_bytes > 0) open_ahead(*object, end);
}

RemoteReadStep::Object RemoteReadStep::open_ahead(const OpenObject& object, storage::Offset end) {
  const storage::Offset from = object.index.end;
  if (from >= end) return nullptr;
  const std::vector<ManifestEntry>& listed = *object.listing;
  const std::size_t place_end = std::min(listed.size(), object.place + 1 + kRemoteAheadObjectsMax);
  for (std::size_t place = object.place + 1; place < place_end && listed[place].begin < end; ++place) {
    if (find(Kind::kIndex, log_.folder, listed[place].begin) != nullptr) continue;
    const auto open = [folder = log_.folder, manifest = object.manifest, listing = object.listing, place](
                          ObjectStore& store) { return open_listed_object(store, folder, manifest, listing, place); };
    RemoteLoader::Request request = index_request(log_.folder, {listed[place].begin, listed[place].end}, open);
    request.manifest = object.manifest;
    loader_.load_ahead(std::move(request));
  }
  CachedRange* const next = find(Kind::kIndex, log_.folder, from);
  if (next == nullptr && object.place + 1 == listed.size()) {
    const auto open = [remote = log_, from](ObjectStore& store) { return open_object_at(store, remote, from); };
    loader_.load_ahead(index_request(log_.folder, {from, storage::Offset{from.value + 1}}, open));
  }
  if (next == nullptr || next->state != CachedRange::State::kReady) return nullptr;
  loader_.cache(Kind::kIndex).use(*next, true, now_);
  return next->content.object;
}

protocol::Result<EpochEnd> RemoteReadStep::find_epoch_end(std::int32_t epoch) {
  std::string name = log_.folder + "epoch";
  const storage::BatchOffsets key{storage::Offset{epoch}, storage::Offset{std::int64_t{epoch} + 1}};
  CachedRange* entry = find(Kind::kIndex, name, key.base);
  if (entry == nullptr) {
    const auto search = [remote = log_, epoch](ObjectStore& store) { return load_epoch_end(store, remote, epoch); };
    entry = loader_.demand(index_request(std::move(name), key, search));
  }
  TRY(CachedRange* const ready, await(entry));
  loader_.cache(Kind::kIndex).use(*ready, true, now_);
  return ready->content.epoch_end;
}

}  // namespace braid::broker
