#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/tiering/manifest/manifest.h"
#include "broker/tiering/store/object_store.h"

/// Reads a manifest and the pages below it. These functions block while they load.
namespace braid::broker {

using ManifestPointer = std::shared_ptr<const Manifest>;

/// Returns the manifest or page with this key. The content of a key never changes, so a loader may cache it for ever.
using ManifestLoader = std::function<ObjectResult<ManifestPointer>(const std::string& key)>;

/// Reads a manifest or page with one request. One that is damaged, or is not the one that its key names, fails with
/// kDamaged and a message that names the key.
ObjectResult<ManifestPointer> load_manifest(ObjectStore& store, const std::string& key);

/// A loader for one task on one thread, which remembers a few pages. The store must outlive it.
ManifestLoader caching_manifest_loader(ObjectStore& store);

/// Where the objects of one partition are listed. The loader must outlive it.
struct ManifestTree {
  std::string folder;  // see partition_folder()
  ManifestPointer root;
  const ManifestLoader& load;

  /// Calls `visit` for the objects that end above `from`, in offset order, until it returns false. With
  /// `timestamp_min`, it leaves out the objects whose records are all older. `from` must not be below the log start.
  ObjectResult<> for_each_object(storage::Offset from, std::optional<std::int64_t> timestamp_min,
                                 const std::function<bool(const ManifestEntry&)>& visit) const;
  /// The first of those objects. If there is no `timestamp_min` and it begins above `from`, records are lost.
  ObjectResult<std::optional<ManifestEntry>> find_object(storage::Offset from,
                                                         std::optional<std::int64_t> timestamp_min = {}) const;
  /// Whether an object or page that ends above the log start is part of this tree.
  ObjectResult<bool> lists(const ObjectName& name) const;
  ObjectResult<ManifestPointer> load_page(const ManifestEntry& entry) const;

  std::string key_of(const ManifestEntry& entry) const { return key_in_folder(folder, entry.name()); }
};

/// Loads the root of the tree. A manifest that has been replaced may be deleted, so after kNotFound a reader checks
/// whether the metadata has moved on.
ObjectResult<ManifestTree> open_manifest_tree(std::string folder, const UploadId& manifest, const ManifestLoader& load);

}  // namespace braid::broker
