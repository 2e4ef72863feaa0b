#include "broker/tiering/manifest/recovery.h"

#include <algorithm>
#include <map>
#include <tuple>
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/manifest/limits.h"

namespace braid::broker {

namespace {

/// The newest manifest that can be read, or an empty one.
ObjectResult<Manifest> load_readable_manifest(ObjectStore& store, const std::string& folder) {
  TRY(const std::vector<UploadId> manifests, list_manifests(store, folder));
  for (const UploadId& each : manifests) {
    const ObjectResult<ManifestPointer> loaded = load_manifest(store, manifest_key(folder, each));
    if (loaded.has_value()) return **loaded;
    if (!is_object_loss(loaded.error())) return loaded.error();
  }
  return Manifest{};
}

/// Makes the head describe objects that its manifest did not list.
ObjectResult<> describe_recovered_objects(ObjectStore& store, const std::string& folder, StoredLog& stored) {
  constexpr std::uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  Manifest& head = stored.head;
  head.upload.random += 2;  // a copy that skips objects adds 1
  head.totals = {};
  head.spanning.clear();
  if (stored.objects.empty()) {
    head.start = head.end;
    return {};
  }
  for (const ManifestEntry& object : stored.objects) {
    head.upload.random =
        head.upload.random * kMultiplier + object.upload.random + static_cast<std::uint64_t>(object.end.value);
    ++head.totals.objects;
    head.totals.bytes += object.bytes;
    head.totals.timestamp_max = std::max(head.totals.timestamp_max, object.timestamp_max);
  }
  head.totals.oldest_age_from_ms = stored.objects.front().age_from_ms;
  head.start = std::max(head.start, stored.objects.front().begin);
  const ManifestEntry& last = stored.objects.back();
  head.end = last.end;
  head.last_epoch = last.last_epoch;
  TRY(ObjectIndex index, load_object_index(store, key_in_folder(folder, last.name()), last.summary()));
  head.spanning = std::move(index.open);
  return {};
}

/// Their manifest is lost or was never stored, but only committed records are uploaded.
ObjectResult<> add_later_objects(ObjectStore& store, const std::string& folder, StoredLog& stored) {
  const Manifest& head = stored.head;
  const auto is_later = [&head](const ObjectName& name) {
    return name.begin >= head.end && name.upload.sequence > head.upload.sequence &&
           name.upload.leader_epoch >= head.upload.leader_epoch;
  };
  TRY(const std::vector<FoundObject> found, find_objects(store, folder, is_later));
  if (found.empty()) return {};
  TRY(const std::vector<ManifestEntry> later, recover_entries(store, found));
  stored.manifest_error = "no manifest lists the objects from offset " + std::to_string(head.end.value) + " on";
  stored.gaps = find_gaps(later, head.end, found.back().name.end);
  stored.objects.insert(stored.objects.end(), later.begin(), later.end());
  ++stored.head.upload.random;  // a rebuilt list of the same objects has other ages
  return describe_recovered_objects(store, folder, stored);
}

ObjectResult<StoredLog> rebuild_stored_log(ObjectStore& store, const std::string& folder, std::string manifest_error) {
  StoredLog stored{.manifest_error = std::move(manifest_error)};
  Manifest& head = stored.head;
  TRY(head, load_readable_manifest(store, folder));
  const auto is_retained = [&head](const ObjectName& name) { return name.end > head.start; };
  TRY(const std::vector<FoundObject> found, find_objects(store, folder, is_retained));
  if (head.upload.empty() && found.empty()) return stored;
  if (head.upload.empty()) head = {.upload = found.back().name.upload, .start = found.front().name.begin};
  if (!found.empty()) head.end = std::max(head.end, found.back().name.end);
  TRY(stored.objects, recover_entries(store, found));
  stored.gaps = find_gaps(stored.objects, head.start, head.end);
  TRY_DO(describe_recovered_objects(store, folder, stored));
  return stored;
}

}  // namespace

ObjectResult<std::vector<FoundObject>> find_objects(ObjectStore& store, const std::string& folder,
                                                    const std::function<bool(const ObjectName&)>& is_wanted) {
  TRY(ObjectPage page, list_objects(store, {folder, false}, kPartitionListedKeysMax));
  std::vector<FoundObject> found;
  for (ListedObject& object : page.objects) {
    const std::optional<ObjectName> name = parse_object_name(object.key);
    if (name && name->kind == ObjectName::Kind::kRecords && is_wanted(*name))
      found.push_back({*name, std::move(object)});
  }
  std::ranges::sort(found, std::greater(), [](const FoundObject& each) {
    const UploadId& upload = each.name.upload;
    return std::tuple(upload.sequence, upload.leader_epoch.value, upload.time_ms, upload.random);
  });
  std::map<storage::Offset, FoundObject> by_end;
  for (const FoundObject& each : found) {
    const auto next = by_end.upper_bound(each.name.begin);
    if (next == by_end.end() || next->second.name.begin >= each.name.end) by_end.emplace(each.name.end, each);
  }
  found.clear();
  for (auto& entry : by_end) found.push_back(std::move(entry.second));
  return found;
}

ObjectResult<std::vector<ManifestEntry>> recover_entries(ObjectStore& store, const std::vector<FoundObject>& objects) {
  std::vector<ManifestEntry> entries;
  for (const auto& [name, listed] : objects) {
    const ObjectResult<ObjectSummary> summary = load_object_summary(store, listed);
    if (summary.has_error() && !is_object_loss(summary.error())) return summary.error();
    if (summary.has_value() && summary->begin == name.begin && summary->end == name.end)
      entries.push_back(entry_of_object(*summary, name.upload, name.upload.time_ms));
  }
  return entries;
}

std::vector<OffsetGap> find_gaps(const std::vector<ManifestEntry>& objects, storage::Offset begin,
                                 storage::Offset end) {
  std::vector<OffsetGap> gaps;
  for (const ManifestEntry& object : objects) {
    if (object.begin > begin) gaps.push_back({begin, object.begin});
    begin = std::max(begin, object.end);
  }
  if (begin < end) gaps.push_back({begin, end});
  return gaps;
}

ObjectResult<StoredLog> load_stored_log(ObjectStore& store, const std::string& folder) {
  StoredLog stored;
  const auto take = [&stored](const ManifestTree& tree) -> ObjectResult<> {
    stored.head = *tree.root;
    TRY(stored.objects, objects_of(tree));
    return {};
  };
  const ObjectResult<> used = use_manifest(store, folder, newest_manifest(store, folder), take);
  if (used.has_error()) {
    if (!is_object_loss(used.error())) return used.error();
    TRY(stored, rebuild_stored_log(store, folder, used.error().message));
    if (stored.head.upload.empty()) return used.error();
    return stored;
  }
  if (stored.head.upload.empty()) return rebuild_stored_log(store, folder, "it has no manifest");
  TRY_DO(add_later_objects(store, folder, stored));
  return stored;
}

}  // namespace braid::broker
