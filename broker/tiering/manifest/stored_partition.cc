#include "broker/tiering/manifest/stored_partition.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "broker/tiering/manifest/limits.h"
#include "broker/tiering/manifest/manifest_builder.h"

namespace braid::broker {

ObjectResult<std::vector<UploadId>> list_manifests(ObjectStore& store, const std::string& folder) {
  TRY(const ObjectPage page, list_objects(store, {.prefix = manifests_folder(folder)}, kPartitionListedKeysMax));
  std::vector<UploadId> manifests;
  for (const ListedObject& object : page.objects) {
    const std::optional<ObjectName> name = parse_object_name(object.key);
    if (name && manifest_key(folder, name->upload) == object.key) manifests.push_back(name->upload);
  }
  std::ranges::stable_sort(manifests, std::greater(), [](const UploadId& id) {
    return std::tuple(id.leader_epoch.value, id.sequence, id.time_ms);
  });
  return manifests;
}

FindManifest newest_manifest(ObjectStore& store, const std::string& folder) {
  return [&store, folder] -> ObjectResult<UploadId> {
    TRY(const std::vector<UploadId> manifests, list_manifests(store, folder));
    return manifests.empty() ? UploadId() : manifests.front();
  };
}

ObjectResult<> use_manifest(ObjectStore& store, const std::string& folder, const FindManifest& find,
                            const std::function<ObjectResult<>(const ManifestTree&)>& use) {
  const ManifestLoader load = caching_manifest_loader(store);
  const auto use_one = [&](const UploadId& manifest) -> ObjectResult<> {
    TRY(const ManifestTree tree, open_manifest_tree(folder, manifest, load));
    return use(tree);
  };
  TRY(UploadId current, find());
  if (current.empty()) return {};
  for (int attempt = 1;; ++attempt) {
    ObjectResult<> used = use_one(current);
    if (used.has_value() || !used.error().not_found() || attempt == kPartitionReadAttemptsMax) return used;
    TRY(const UploadId latest, find());
    if (latest.empty() || std::exchange(current, latest) == latest) return used;
  }
}

ObjectResult<std::vector<ManifestEntry>> objects_of(const ManifestTree& tree, storage::Offset from) {
  std::vector<ManifestEntry> objects;
  const auto collect = [&objects](const ManifestEntry& object) {
    objects.push_back(object);
    return true;
  };
  TRY_DO(tree.for_each_object(std::max(from, tree.root->start), std::nullopt, collect));
  return objects;
}

storage::Offset last_gap_end(storage::Offset start, const std::vector<ManifestEntry>& objects) {
  storage::Offset gap_end{0};
  storage::Offset covered = start;
  for (const ManifestEntry& object : objects) {
    if (object.begin > covered) gap_end = object.begin;
    covered = std::max(covered, object.end);
  }
  return gap_end;
}

ObjectResult<RemotePartition> store_manifest_of(ObjectStore& store, const std::string& folder, std::int32_t index,
                                                const Manifest& head, const std::vector<ManifestEntry>& objects) {
  Manifest empty{
      .start = head.start, .end = objects.empty() ? head.end : objects.front().begin, .last_epoch = head.last_epoch};
  ManifestBuilder builder(store, folder, std::move(empty), head.upload);
  for (const ManifestEntry& object : objects)
    builder.add(object, &object == &objects.back() ? head.spanning : decltype(head.spanning)());
  TRY_DO(builder.store());
  RemotePartition state = state_of_manifest(index, builder.manifest());
  state.gap_end = last_gap_end(head.start, objects);
  return state;
}

ObjectResult<RemotePartition> load_partition_state(ObjectStore& store, const std::string& folder, std::int32_t index) {
  RemotePartition state{.index = index};
  const auto take = [&](const ManifestTree& tree) -> ObjectResult<> {
    state = state_of_manifest(index, *tree.root);
    return {};
  };
  TRY_DO(use_manifest(store, folder, newest_manifest(store, folder), take));
  return state;
}

}  // namespace braid::broker
