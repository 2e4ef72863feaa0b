#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/tiering/manifest/manifest_tree.h"

/// Reads a partition from the bucket alone, while its cluster may still be running. These functions block.
namespace braid::broker {

/// Whether repeating the read cannot help.
inline bool is_object_loss(const ObjectError& error) {
  return error.not_found() || error.cause == ObjectErrorCause::kDamaged;
}

/// Returns an empty id if the partition has no manifest.
using FindManifest = std::function<ObjectResult<UploadId>()>;

/// The manifests of a partition, by falling leader epoch, sequence and time.
ObjectResult<std::vector<UploadId>> list_manifests(ObjectStore& store, const std::string& folder);

/// Finds the manifest with the highest leader epoch, sequence and time. It may never have been committed, but its
/// records were. The store must outlive the function.
FindManifest newest_manifest(ObjectStore& store, const std::string& folder);

/// Calls `use` with the manifest's tree, unless there is none. If something is missing and the manifest has been
/// replaced meanwhile, it starts again with the new one.
ObjectResult<> use_manifest(ObjectStore& store, const std::string& folder, const FindManifest& find,
                            const std::function<ObjectResult<>(const ManifestTree&)>& use);

/// The objects that end above `from` and above the manifest's start.
ObjectResult<std::vector<ManifestEntry>> objects_of(const ManifestTree& tree, storage::Offset from = {});
/// The end of the last range of offsets from `start` on that no object holds, or 0.
storage::Offset last_gap_end(storage::Offset start, const std::vector<ManifestEntry>& objects);
/// Stores a manifest that lists these objects. Its id, range and transactions are those of `head`. Returns its state.
ObjectResult<RemotePartition> store_manifest_of(ObjectStore& store, const std::string& folder, std::int32_t index,
                                                const Manifest& head, const std::vector<ManifestEntry>& objects);

/// The state that the newest manifest describes. It is the default one if there is none.
ObjectResult<RemotePartition> load_partition_state(ObjectStore& store, const std::string& folder, std::int32_t index);

}  // namespace braid::broker
