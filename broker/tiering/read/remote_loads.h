#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/partition/epoch_end.h"
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/manifest/manifest.h"

/// The requests behind remote reads. They block, and use nothing that the lane owns.
namespace braid::broker {

/// A partition's committed remote range at one moment.
struct RemoteLog {
  std::string folder;
  UploadId manifest;
  storage::Offset start;
  storage::Offset end;
};

using ObjectListing = std::shared_ptr<const std::vector<ManifestEntry>>;

/// An object whose index has been read. Immutable.
struct OpenObject {
  std::string key;
  ObjectIndex index;
  ObjectListing listing;  // its entry is at `place`, and later objects follow it
  std::size_t place = 0;
  UploadId manifest;  // that the listing is from. A repair replaces objects in a later one.

  std::size_t memory_bytes() const;
};

/// The result of a load. It answers reads of the offsets [begin, end).
struct RemoteContent {
  storage::Offset begin = {};
  storage::Offset end = {};
  std::shared_ptr<const OpenObject> object = {};      // null after a search by time that found nothing
  std::shared_ptr<const ObjectBatches> batches = {};  // null unless blocks were loaded
  EpochEnd epoch_end = {};

  std::size_t memory_bytes() const;
};

/// Opens the object that holds `offset`. Fails with kNotFound if the manifest lists none.
ObjectResult<RemoteContent> open_object_at(ObjectStore& store, const RemoteLog& log, storage::Offset offset);
/// Opens the first object that ends above `from` and has this timestamp or a later one. The content begins at `from`.
ObjectResult<RemoteContent> open_object_by_time(ObjectStore& store, const RemoteLog& log, storage::Offset from,
                                                std::int64_t timestamp);
ObjectResult<RemoteContent> open_listed_object(ObjectStore& store, const std::string& folder, const UploadId& manifest,
                                               ObjectListing listing, std::size_t place);

/// The offsets that blocks answer for: from the end of the previous block to their own end.
storage::BatchOffsets offsets_of(const ObjectIndex& index, BlockRange blocks);
ObjectResult<RemoteContent> load_object_blocks(ObjectStore& store, std::shared_ptr<const OpenObject> object,
                                               BlockRange blocks);

/// As find_epoch_end(), for an epoch below that of the last remote record. The content covers the number of the epoch.
ObjectResult<RemoteContent> load_epoch_end(ObjectStore& store, const RemoteLog& log, std::int32_t epoch);

}  // namespace braid::broker
