#include "broker/tiering/manifest/manifest_tree.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/tiering/manifest/limits.h"

namespace braid::broker {
namespace {

bool matches_its_name(const Manifest& manifest, const ObjectName& name) {
  if (manifest.upload != name.upload) return false;
  if (name.kind == ObjectName::Kind::kManifest) return true;
  const auto is_one_level_down = [&](const ManifestEntry& entry) { return entry.level + 1 == name.level; };
  return !manifest.entries.empty() && manifest.entries.front().begin == name.begin &&
         manifest.entries.back().end == name.end && std::ranges::all_of(manifest.entries, is_one_level_down);
}

/// Returns false once `visit` has. The levels fall, which bounds the recursion.
// NOLINTNEXTLINE(misc-no-recursion)
ObjectResult<bool> visit_listed_objects(const ManifestTree& tree, const Manifest& list, storage::Offset from,
                                        std::optional<std::int64_t> timestamp_min,
                                        const std::function<bool(const ManifestEntry&)>& visit) {
  for (const ManifestEntry& entry : list.entries) {
    if (entry.end <= from || (timestamp_min && entry.timestamp_max < *timestamp_min)) continue;
    if (entry.level == 0) {
      if (!visit(entry)) return false;
      continue;
    }
    TRY(const ManifestPointer page, tree.load_page(entry));
    TRY(const bool continues, visit_listed_objects(tree, *page, from, timestamp_min, visit));
    if (!continues) return false;
  }
  return true;
}

}  // namespace

ObjectResult<ManifestPointer> load_manifest(ObjectStore& store, const std::string& key) {
  TRY(const protocol::Bytes bytes, get_object(store, key, kManifestBytesMax));
  std::optional<Manifest> manifest = decode_manifest(bytes);
  const std::optional<ObjectName> name = parse_object_name(key);
  if (!manifest || !name || !matches_its_name(*manifest, *name))
    return object_error(ObjectErrorCause::kDamaged, "read", key, "the manifest is damaged or has an unknown version");
  return std::make_shared<const Manifest>(*std::move(manifest));
}

ManifestLoader caching_manifest_loader(ObjectStore& store) {
  constexpr std::size_t kCachedPagesMax = 256;
  const auto cache = std::make_shared<std::map<std::string, ManifestPointer>>();
  return [&store, cache](const std::string& key) -> ObjectResult<ManifestPointer> {
    if (const auto found = cache->find(key); found != cache->end()) return found->second;
    TRY(ManifestPointer loaded, load_manifest(store, key));
    if (cache->size() == kCachedPagesMax) cache->clear();
    cache->emplace(key, loaded);
    return loaded;
  };
}

ObjectResult<ManifestPointer> ManifestTree::load_page(const ManifestEntry& entry) const { return load(key_of(entry)); }

ObjectResult<> ManifestTree::for_each_object(storage::Offset from, std::optional<std::int64_t> timestamp_min,
                                             const std::function<bool(const ManifestEntry&)>& visit) const {
  TRY_DO(visit_listed_objects(*this, *root, from, timestamp_min, visit));
  return {};
}

ObjectResult<std::optional<ManifestEntry>> ManifestTree::find_object(storage::Offset from,
                                                                     std::optional<std::int64_t> timestamp_min) const {
  std::optional<ManifestEntry> found;
  const auto take_first = [&](const ManifestEntry& entry) {
    found = entry;
    return false;
  };
  TRY_DO(for_each_object(from, timestamp_min, take_first));
  return found;
}

ObjectResult<bool> ManifestTree::lists(const ObjectName& name) const {
  ManifestPointer list = root;
  while (true) {
    const auto entry = std::ranges::lower_bound(list->entries, name.end, {}, &ManifestEntry::end);
    if (entry == list->entries.end()) return false;
    if (entry->level <= name.level) return entry->name() == name;
    TRY(list, load_page(*entry));
  }
}

ObjectResult<ManifestTree> open_manifest_tree(std::string folder, const UploadId& manifest,
                                              const ManifestLoader& load) {
  TRY(ManifestPointer root, load(manifest_key(folder, manifest)));
  return ManifestTree{std::move(folder), std::move(root), load};
}

}  // namespace braid::broker
