#include "broker/tiering/read/remote_loads.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/tiering/manifest/manifest_tree.h"
#include "broker/tiering/read/limits.h"

namespace braid::broker {
namespace {

/// Lists the objects from `from` on. Only the first is needed, so a failure after it ends the list.
ObjectResult<ObjectListing> list_objects_from(const ManifestTree& tree, storage::Offset from) {
  std::vector<ManifestEntry> entries;
  const ObjectResult<> listed = tree.for_each_object(from, std::nullopt, [&](const ManifestEntry& entry) {
    entries.push_back(entry);
    return entries.size() < kRemoteListedObjectsMax;
  });
  if (listed.has_error() && entries.empty()) return listed.error();
  return std::make_shared<const std::vector<ManifestEntry>>(std::move(entries));
}

}  // namespace

std::size_t OpenObject::memory_bytes() const {
  return index.blocks.size() * sizeof(ObjectBlock) + index.epochs.size() * sizeof(storage::EpochStart) +
         index.aborted.size() * sizeof(storage::AbortedTransaction) + index.open.size() * sizeof(SpanningTransaction) +
         listing->size() * sizeof(ManifestEntry);
}

// Blocks keep their index alive, so it counts for each of them.
std::size_t RemoteContent::memory_bytes() const {
  return kRemoteEntryBytes + (object == nullptr ? 0 : object->memory_bytes()) +
         (batches == nullptr ? 0 : batches->bytes.size() + batches->starts.size() * sizeof(ObjectBatches::Start));
}

ObjectResult<RemoteContent> open_object_at(ObjectStore& store, const RemoteLog& log, storage::Offset offset) {
  const ManifestLoader load = caching_manifest_loader(store);
  TRY(const ManifestTree tree, open_manifest_tree(log.folder, log.manifest, load));
  TRY(ObjectListing listing, list_objects_from(tree, offset));
  const storage::Offset next = listing->empty() ? log.end : listing->front().begin;
  if (listing->empty() || next > offset) {
    return object_error(
        ObjectErrorCause::kNotFound, "use", manifest_key(log.folder, log.manifest),
        "it lists no object for the offsets " + std::to_string(offset.value) + " to " + std::to_string(next.value - 1));
  }
  return open_listed_object(store, log.folder, log.manifest, std::move(listing), 0);
}

ObjectResult<RemoteContent> open_object_by_time(ObjectStore& store, const RemoteLog& log, storage::Offset from,
                                                std::int64_t timestamp) {
  const ManifestLoader load = caching_manifest_loader(store);
  TRY(const ManifestTree tree, open_manifest_tree(log.folder, log.manifest, load));
  TRY(const std::optional<ManifestEntry> entry, tree.find_object(from, timestamp));
  if (!entry) return RemoteContent{from, log.end};
  const auto listing = std::make_shared<const std::vector<ManifestEntry>>(std::size_t{1}, *entry);
  TRY(RemoteContent content, open_listed_object(store, log.folder, log.manifest, listing, 0));
  content.begin = std::min(content.begin, from);
  return content;
}

ObjectResult<RemoteContent> open_listed_object(ObjectStore& store, const std::string& folder, const UploadId& manifest,
                                               ObjectListing listing, std::size_t place) {
  const ManifestEntry entry = (*listing)[place];
  std::string key = key_in_folder(folder, entry.name());
  TRY(ObjectIndex index, load_object_index(store, key, entry.summary()));
  OpenObject object{std::move(key), std::move(index), std::move(listing), place, manifest};
  return RemoteContent{entry.begin, entry.end, std::make_shared<const OpenObject>(std::move(object))};
}

storage::BatchOffsets offsets_of(const ObjectIndex& index, BlockRange blocks) {
  return {blocks.begin == 0 ? index.begin : index.blocks[blocks.begin - 1].end, index.blocks[blocks.end - 1].end};
}

ObjectResult<RemoteContent> load_object_blocks(ObjectStore& store, std::shared_ptr<const OpenObject> object,
                                               BlockRange blocks) {
  TRY(ObjectBatches batches, load_blocks(store, object->key, object->index, blocks));
  const storage::BatchOffsets offsets = offsets_of(object->index, blocks);
  return RemoteContent{offsets.base, offsets.end, std::move(object),
                       std::make_shared<const ObjectBatches>(std::move(batches))};
}

// Epochs rise with offsets, so a binary search finds the first object that ends in a later epoch.
ObjectResult<RemoteContent> load_epoch_end(ObjectStore& store, const RemoteLog& log, std::int32_t epoch) {
  const ManifestLoader load = caching_manifest_loader(store);
  TRY(const ManifestTree tree, open_manifest_tree(log.folder, log.manifest, load));
  RemoteContent content{.begin = storage::Offset{epoch},
                        .end = storage::Offset{std::int64_t{epoch} + 1},
                        .epoch_end = {epoch, log.end.value}};
  std::optional<ManifestEntry> later;
  for (storage::Offset low = log.start, high = log.end; low < high;) {
    const storage::Offset middle{low.value + (high.value - low.value) / 2};
    TRY(const std::optional<ManifestEntry> entry, tree.find_object(middle));
    if (entry && entry->last_epoch.value <= epoch) {
      content.epoch_end.epoch = entry->last_epoch.value;
      low = entry->end;
    } else {
      if (entry) later = entry;
      high = entry ? std::min(middle, entry->begin) : middle;
    }
  }
  if (!later) return content;
  TRY(const ObjectIndex index, load_object_index(store, tree.key_of(*later), later->summary()));
  // The index matches its summary, so its last epoch is a later one.
  const auto next =
      std::ranges::upper_bound(index.epochs, storage::LeaderEpoch{epoch}, {}, &storage::EpochStart::epoch);
  if (next != index.epochs.begin()) content.epoch_end.epoch = std::prev(next)->epoch.value;
  content.epoch_end.end_offset = next->start.value;
  return content;
}

}  // namespace braid::broker
