#include "broker/tiering/rules/bucket_tasks.h"

#include <algorithm>
#include <utility>

#include "broker/tiering/rules/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

ObjectResult<std::vector<UploadId>> look_in_folder(const BucketPlace& place, const std::string& folder,
                                                   const UploadId& committed) {
  std::vector<UploadId> suspects;
  const auto examine = [&](const std::vector<ListedObject>& objects) -> ObjectResult<> {
    std::vector<UploadId> manifests;
    for (const ListedObject& object : objects) {
      const std::optional<ObjectName> name = parse_object_name(object.key);
      if (name && name->kind == ObjectName::Kind::kManifest) manifests.push_back(name->upload);
    }
    if (suspects.empty()) suspects = find_suspects(manifests, committed, place.writers);
    for (const UploadId& each : manifests) {
      if (!suspects.empty() || !place.has_records_of_another_log || each.sequence <= committed.sequence) continue;
      const std::vector<UploadId> accused = accuse_writer(each, place.writers);
      if (accused.empty()) continue;
      TRY(const bool is_foreign, place.has_records_of_another_log(each));
      if (is_foreign) suspects = accused;
    }
    return {};
  };
  TRY_DO(for_each_listed_page(place.store, folder, examine));
  return suspects;
}

/// An update of a log without remote records starts a new list, so it does not depend on the old one.
ObjectResult<Manifest> previous_manifest(const BucketPlace& place, const UpdatePlan& plan) {
  const RemotePartition& before = plan.before;
  if (!before.has_records()) {
    const bool continues = plan.begin == before.end;
    return Manifest{.upload = before.manifest,
                    .start = plan.begin,
                    .end = plan.begin,
                    .last_epoch = continues ? before.last_epoch : storage::LeaderEpoch{-1}};
  }
  if (plan.manifest != nullptr) return *plan.manifest;
  const std::string key = manifest_key(place.folder, before.manifest);
  TRY(const ManifestPointer loaded, load_manifest(place.store, key));
  if (loaded->end != before.end || loaded->start != before.manifest_start)
    return object_error(ObjectErrorCause::kDamaged, "read", key, "the manifest has other offsets than the metadata");
  return *loaded;
}

ObjectResult<> add_uploaded_objects(UploadAttempt& attempt, const UpdatePlan& plan, ManifestBuilder& builder,
                                    const ObjectUploader& upload_object, const std::function<bool()>& has_time,
                                    RemoteUpdate& update) {
  const Manifest& manifest = builder.manifest();
  const std::vector<SpanningTransaction> none;
  storage::Offset next = plan.begin;
  for (std::size_t count = 0; next < plan.end && count < kObjectsPerUploadMax && (count == 0 || has_time()); ++count) {
    ObjectResult<StoredObject> stored =
        attempt.store(upload_object, next, next == manifest.end ? manifest.spanning : none);
    if (stored.has_error() && count > 0) break;
    if (stored.has_error()) return stored.error();
    const ManifestEntry entry = entry_of_object(stored->summary, manifest.upload, plan.ages.stamp().milliseconds);
    protocol::check(entry.begin == next, "the objects of an upload are contiguous");
    protocol::check(entry.begin < entry.end && entry.end <= plan.end, "an object ends within the planned range");
    builder.add(entry, std::move(stored->open));
    ++update.uploaded_objects;
    update.uploaded_bytes += entry.bytes;
    next = entry.end;
  }
  return {};
}

/// The listed objects and pages of one level do not overlap, and they cover all offsets. An abandoned one therefore
/// overlaps another, and the manifest is read only for those that do.
std::vector<ObjectName> find_overlapping(std::vector<ObjectName> names) {
  std::ranges::sort(names, {}, [](const ObjectName& name) { return std::pair(name.level, name.begin); });
  std::vector<ObjectName> overlapping;
  storage::Offset covered_end;
  for (std::size_t index = 0; index < names.size(); ++index) {
    const ObjectName& name = names[index];
    if (index > 0 && names[index - 1].level != name.level) covered_end = {};
    const bool meets_next =
        index + 1 < names.size() && names[index + 1].level == name.level && names[index + 1].begin < name.end;
    if (name.begin < covered_end || meets_next) overlapping.push_back(name);
    covered_end = std::max(covered_end, name.end);
  }
  return overlapping;
}

/// An upload whose sequence is not above the committed one is committed already, or never will be.
ObjectResult<> add_abandoned(const BucketPlace& place, const RemotePartition& state, std::vector<ObjectName> names,
                             std::vector<ObjectName>& garbage) {
  const std::vector<ObjectName> candidates = find_overlapping(std::move(names));
  if (candidates.empty()) return {};
  const ManifestLoader load = caching_manifest_loader(place.store);
  TRY(const ManifestTree tree, open_manifest_tree(place.folder, state.manifest, load));
  for (const ObjectName& name : candidates) {
    if (name.upload.sequence > state.manifest.sequence || name.end > state.end) continue;
    TRY(const bool is_listed, tree.lists(name));
    if (!is_listed) garbage.push_back(name);
  }
  return {};
}

/// An earlier process of this broker ended before this leader began, so it cannot have continued the leader's commits.
std::vector<UploadId> find_running_predecessor(const BucketPlace& place, const std::vector<UploadId>& manifests) {
  const RemoteWriter* const own = place.writers.find(place.first_commit.writer).get();
  for (const UploadId& each : manifests) {
    const RemoteWriter* const writer = place.writers.find(each.writer).get();
    if (own == nullptr || writer == nullptr || writer == own || writer->trust == RemoteWriter::Trust::kAdopted)
      continue;
    if (writer->broker == own->broker && writer->retired_ms != INT64_MAX && each.sequence > place.first_commit.sequence)
      return accuse_writer(each, place.writers);
  }
  return {};
}

/// These hold whatever the bucket lists.
void check_sweep_may_delete(const ObjectName& name, const RemotePartition& state) {
  const bool may_be_pending = name.upload.sequence > state.manifest.sequence;
  if (name.kind == ObjectName::Kind::kManifest) {
    protocol::check(name.upload != state.manifest, "a sweep keeps the committed manifest");
    protocol::check(!may_be_pending, "a sweep keeps a manifest that may still be committed");
  } else if (name.end > state.manifest_start) {
    protocol::check(name.end <= state.end, "a sweep keeps the objects above the remote end");
    protocol::check(!may_be_pending, "a sweep keeps an object that may still be committed");
  }
}

}  // namespace

ObjectResult<> for_each_listed_page(ObjectStore& store, const std::string& folder, const ListedPageVisitor& visit) {
  ObjectQuery query{.prefix = folder};
  do {
    TRY(ObjectPage page, store.list(query));
    TRY_DO(visit(page.objects));
    query.continuation = std::move(page.continuation);
  } while (!query.continuation.empty());
  return {};
}

ObjectResult<std::vector<UploadId>> look_for_suspects(const BucketPlace& place, const UploadId& committed) {
  return look_in_folder(place, manifests_folder(place.folder), committed);
}

ObjectResult<StoredObject> UploadAttempt::store(const ObjectUploader& upload_object, storage::Offset begin,
                                                const std::vector<SpanningTransaction>& open) {
  return upload_object(begin, open, [this](const ObjectSummary& summary) {
    return keys_.emplace_back(
        key_in_folder(place_.folder, {.upload = upload_, .begin = summary.begin, .end = summary.end}));
  });
}

// The manifest may have been stored despite the error, and must not outlive its objects.
ObjectError UploadAttempt::abandon(ObjectError error) {
  const std::string manifest = manifest_key(place_.folder, upload_);
  if (!keys_.empty() && place_.store.remove({&manifest, 1}).has_value())
    static_cast<void>(place_.store.remove(keys_));  // or a later sweep does
  return error;
}

ObjectResult<storage::Offset> run_expiry(const BucketPlace& place, const UpdatePlan& plan) {
  TRY(const std::vector<UploadId> suspects, look_for_suspects(place, plan.before.manifest));
  if (!suspects.empty()) return plan.before.start;  // updates and sweeps report them
  TRY(Manifest previous, previous_manifest(place, plan));
  ManifestBuilder builder(place.store, place.folder, std::move(previous), plan.before.manifest);
  TRY_DO(builder.raise_start(plan.before.start));
  TRY_DO(builder.expire(plan.retention, plan.backlog_bytes_min, plan.ages));
  return builder.manifest().start;
}

ObjectResult<UpdateResult> run_update(const BucketPlace& place, const UpdatePlan& plan, const UploadId& upload,
                                      const ObjectUploader& upload_object, const std::function<bool()>& has_time) {
  const RemotePartition& before = plan.before;
  if (plan.looks_first) {
    TRY(std::vector<UploadId> suspects, look_for_suspects(place, before.manifest));
    if (!suspects.empty()) return UpdateResult{std::move(suspects)};
  }
  TRY(Manifest previous, previous_manifest(place, plan));
  const bool skips_records = plan.begin > previous.end;
  ManifestBuilder builder(place.store, place.folder, std::move(previous), upload);
  TRY_DO(builder.raise_start(before.start));
  RemoteUpdate update{.predecessor = before.manifest};
  UploadAttempt attempt(place, upload);
  ObjectResult<> done = add_uploaded_objects(attempt, plan, builder, upload_object, has_time, update);
  if (done.has_value() && !skips_records && !has_gap(before)) {
    const std::int64_t local_bytes = std::max<std::int64_t>(plan.backlog_bytes_min - update.uploaded_bytes, 0);
    done = builder.expire(plan.retention, local_bytes, plan.ages);
  }
  protocol::check(builder.manifest().start >= before.start, "a manifest does not bring back deleted records");
  protocol::check(builder.manifest().end >= before.end, "a manifest reaches the committed remote end");
  if (done.has_value()) done = builder.store();
  if (done.has_error()) return attempt.abandon(done.error());
  update.next = state_of_manifest(before.index, builder.manifest());
  if (skips_records && update.uploaded_objects > 0) update.next.gap_end = plan.begin;
  return UpdateResult{{}, std::move(update), std::make_shared<const Manifest>(builder.manifest())};
}

ObjectResult<SweepResult> run_sweep(const BucketPlace& place, const RemotePartition& state) {
  SweepResult result{.range = {state.manifest_start, state.manifest.sequence}};
  std::vector<UploadId> manifests;
  std::vector<ObjectName> retained;
  std::vector<ObjectName> garbage;
  const auto classify = [&](const std::vector<ListedObject>& objects) -> ObjectResult<> {
    result.listed_objects += objects.size();
    for (const ListedObject& object : objects) {
      const std::optional<ObjectName> name = parse_object_name(object.key);
      if (!name || key_in_folder(place.folder, *name) != object.key) continue;
      if (name->kind == ObjectName::Kind::kManifest) {
        manifests.push_back(name->upload);
        if (name->upload.sequence <= state.manifest.sequence && name->upload != state.manifest)
          garbage.push_back(*name);
      } else if (name->end <= state.manifest_start) {
        garbage.push_back(*name);
      } else if (retained.size() < kSweptObjectsMax) {
        retained.push_back(*name);
      }
    }
    return {};
  };
  TRY_DO(for_each_listed_page(place.store, place.folder, classify));
  result.suspects = find_suspects(manifests, state.manifest, place.writers);
  if (result.suspects.empty()) result.suspects = find_running_predecessor(place, manifests);
  if (!result.suspects.empty()) return result;
  TRY_DO(add_abandoned(place, state, std::move(retained), garbage));
  std::vector<std::string> keys;
  keys.reserve(garbage.size());
  for (const ObjectName& name : garbage) {
    check_sweep_may_delete(name, state);
    keys.push_back(key_in_folder(place.folder, name));
  }
  if (!keys.empty()) TRY_DO(place.store.remove(keys));
  result.deleted_objects = keys.size();
  return result;
}

ObjectResult<SweepResult> run_purge(const BucketPlace& place, std::int64_t sequence_max) {
  SweepResult result;
  TRY(result.suspects, look_in_folder(place, place.folder, {.sequence = sequence_max}));
  if (!result.suspects.empty()) return result;
  const auto remove_all = [&](const std::vector<ListedObject>& objects) -> ObjectResult<> {
    std::vector<std::string> keys;
    keys.reserve(objects.size());
    for (const ListedObject& object : objects) keys.push_back(object.key);
    result.deleted_objects += keys.size();
    if (keys.empty()) return {};
    return place.store.remove(keys);
  };
  TRY_DO(for_each_listed_page(place.store, place.folder, remove_all));
  result.listed_objects = result.deleted_objects;
  return result;
}

}  // namespace braid::broker
