#include "broker/tiering/rules/repair_tasks.h"

#include <fmt/format.h>
#include <algorithm>
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/rules/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {

namespace {

/// The committed objects that overlap [begin, end).
ObjectResult<std::vector<ManifestEntry>> load_committed_objects(const BucketPlace& place, const RemotePartition& state,
                                                                storage::Offset begin, storage::Offset end) {
  const ManifestLoader load = caching_manifest_loader(place.store);
  TRY(const ManifestTree tree, open_manifest_tree(place.folder, state.manifest, load));
  std::vector<ManifestEntry> objects;
  const auto collect = [&](const ManifestEntry& object) {
    if (object.begin < end) objects.push_back(object);
    return object.end < end;
  };
  TRY_DO(tree.for_each_object(begin, std::nullopt, collect));
  return objects;
}

ObjectResult<> read_object_back(const BucketPlace& place, const CheckPlan& plan, const ManifestEntry& object) {
  const std::string key = key_in_folder(place.folder, object.name());
  if (object.end > plan.verified_end) return verify_object(place.store, key, object.summary());
  TRY_DO(load_object_index(place.store, key, object.summary()));
  return {};
}

/// The range that covers all that the objects lack. It may be empty. Fails unless the local log has all of it.
ObjectResult<OffsetGap> range_to_repair(const UpdatePlan& plan, const std::vector<ManifestEntry>& objects) {
  const RemotePartition& state = plan.before;
  const storage::Offset begin = std::max(state.start, std::min(state.gap_end, plan.begin));
  const std::vector<OffsetGap> gaps = find_gaps(objects, begin, state.end);
  if (gaps.empty()) return OffsetGap{};
  if (gaps.front().begin >= plan.begin) return OffsetGap{gaps.front().begin, gaps.back().end};
  storage::Offset lost_end;
  for (const OffsetGap& gap : gaps)
    if (gap.begin < plan.begin) lost_end = std::min(gap.end, plan.begin);
  return ObjectError{
      ObjectErrorCause::kNotFound,
      {},
      fmt::format("records between the offsets {} and {} are in neither tier, and the local records are kept. Restore "
                  "the objects that `braid remote verify` names, or delete the records below offset {}",
                  gaps.front().begin.value, lost_end.value - 1, lost_end.value)};
}

ObjectResult<std::vector<ManifestEntry>> load_objects_to_keep(const BucketPlace& place, const UpdatePlan& plan) {
  const RemotePartition& state = plan.before;
  auto listed = load_committed_objects(place, state, state.start, state.end);
  if (listed.has_value() || !is_object_loss(listed.error())) return listed;
  const auto may_be_committed = [&state](const ObjectName& name) {
    return name.end > state.start && name.end <= state.end &&
           (name.upload.sequence < state.manifest.sequence || name.upload == state.manifest ||
            name.upload.writer == kRestoreWriter);
  };
  TRY(const std::vector<FoundObject> found, find_objects(place.store, place.folder, may_be_committed));
  // A repair that cannot succeed is repeated, and should not read every index each time.
  std::vector<ManifestEntry> ranges;
  ranges.reserve(found.size());
  for (const FoundObject& each : found) ranges.push_back({each.name.begin, each.name.end});
  TRY_DO(range_to_repair(plan, ranges));
  return recover_entries(place.store, found);
}

void erase_objects_in(const OffsetGap& range, std::vector<ManifestEntry>& objects) {
  std::erase_if(objects,
                [&range](const ManifestEntry& each) { return each.end > range.begin && each.begin < range.end; });
}

/// The transactions that are open at `offset`, as far as the object before it tells.
ObjectResult<std::vector<SpanningTransaction>> load_open_transactions(const BucketPlace& place,
                                                                      const std::vector<ManifestEntry>& objects,
                                                                      storage::Offset offset) {
  const auto before = std::ranges::find(objects, offset, &ManifestEntry::end);
  if (before == objects.end()) return std::vector<SpanningTransaction>();
  const ObjectResult<ObjectIndex> index =
      load_object_index(place.store, key_in_folder(place.folder, before->name()), before->summary());
  if (index.has_value()) return index->open;
  if (is_object_loss(index.error())) return std::vector<SpanningTransaction>();
  return index.error();
}

}  // namespace

ObjectResult<CheckResult> run_check(const BucketPlace& place, const CheckPlan& plan,
                                    const std::function<bool()>& has_time) {
  const auto objects =
      load_committed_objects(place, plan.state, plan.is_complete ? plan.state.start : plan.begin, plan.end);
  if (objects.has_error() && !is_object_loss(objects.error())) return objects.error();
  if (objects.has_error()) return CheckResult{plan.begin, OffsetGap{}, objects.error().message};
  if (!find_gaps(*objects, plan.begin, plan.end).empty())
    return CheckResult{plan.begin, OffsetGap{}, "the manifest lists no object for some local records"};
  CheckResult result{plan.begin};
  std::size_t lost_objects = 0;
  for (const ManifestEntry& object : *objects) {
    if (object.end <= plan.begin) continue;
    const ObjectResult<> read = read_object_back(place, plan, object);
    if (read.has_value() && result.lost) break;
    if (read.has_value()) {
      result.readable_end = object.end;
    } else if (!is_object_loss(read.error())) {
      if (result.readable_end > plan.begin || result.lost) break;
      return read.error();
    } else {
      if (lost_objects++ == 0) result.loss = read.error().message;
      result.lost = OffsetGap{result.readable_end, object.end};
    }
    if (lost_objects == kObjectsPerUploadMax || !has_time()) break;
  }
  return result;
}

ObjectResult<UpdateResult> run_repair(const BucketPlace& place, const UpdatePlan& plan, const UploadId& upload,
                                      const std::function<ObjectUploader(storage::Offset)>& uploader_up_to) {
  const RemotePartition& before = plan.before;
  TRY(std::vector<UploadId> suspects, look_for_suspects(place, before.manifest));
  if (!suspects.empty()) return UpdateResult{std::move(suspects)};
  TRY(std::vector<ManifestEntry> objects, load_objects_to_keep(place, plan));
  erase_objects_in(plan.lost.value_or(OffsetGap{}), objects);
  TRY(const OffsetGap range, range_to_repair(plan, objects));
  erase_objects_in(range, objects);
  TRY(std::vector<SpanningTransaction> open, load_open_transactions(place, objects, range.begin));

  RemoteUpdate update{.predecessor = before.manifest};
  UploadAttempt attempt(place, upload);
  const ObjectUploader upload_object = uploader_up_to(range.end);
  for (storage::Offset next = range.begin; next < range.end; next = objects.back().end) {
    ObjectResult<StoredObject> stored = attempt.store(upload_object, next, open);
    if (stored.has_error()) return attempt.abandon(stored.error());
    open = std::move(stored->open);
    ++update.uploaded_objects;
    update.uploaded_bytes +=
        objects.emplace_back(entry_of_object(stored->summary, upload, plan.ages.stamp().milliseconds)).bytes;
  }
  std::ranges::sort(objects, {}, &ManifestEntry::begin);
  const Manifest head{.upload = upload, .start = before.start, .end = before.end, .spanning = before.spanning};
  ObjectResult<RemotePartition> next = store_manifest_of(place.store, place.folder, before.index, head, objects);
  if (next.has_error()) return attempt.abandon(next.error());
  update.next = *std::move(next);
  update.next.last_epoch = before.last_epoch;
  protocol::check(update.next.end == before.end, "a repair keeps the remote end");
  return UpdateResult{{}, std::move(update)};
}

}  // namespace braid::broker
