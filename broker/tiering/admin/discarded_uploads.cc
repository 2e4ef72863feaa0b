#include "broker/tiering/admin/discarded_uploads.h"

#include <fmt/format.h>
#include <algorithm>
#include <span>
#include <utility>

#include "broker/tiering/admin/limits.h"
#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/manifest/recovery.h"
#include "broker/tiering/manifest/stored_partition.h"
#include "broker/tiering/rules/limits.h"
#include "protocol/base/check.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

/// Raising the log start deletes the local records of every replica. A follower's log may begin later than the
/// leader's, so only the leader can tell that there are none.
void keep_local_records(const RemoteJob& job, const LaterUploads& uploads, DiscardPlan& plan) {
  const Outcome<LocalLogSample> local = job.cluster.sample_log(uploads.topic, uploads.own.index, storage::Offset{0});
  plan.start = local.has_value() ? std::clamp(local->start, uploads.own.start, plan.listed_start) : plan.listed_start;
  if (plan.start == uploads.own.start || (local.has_value() && local->is_leader)) return;
  plan.obstacle = fmt::format(
      "the objects below offset {} are deleted, and another broker or an offline directory may have the only copy of "
      "their records. To continue, run this command on the partition's leader, or delete those records",
      plan.start.value);
}

}  // namespace

ObjectResult<DiscardPlan> plan_discard(const RemoteJob& job, const LaterUploads& uploads) {
  const RemotePartition& own = uploads.own;
  DiscardPlan plan{.listed_start = own.start, .start = own.start};
  if (!own.has_records()) return plan;
  const ManifestLoader load = caching_manifest_loader(job.store);
  const auto tree =
      open_manifest_tree(uploads.folder, uploads.has_own_manifest ? own.manifest : uploads.later.manifest, load);
  if (tree.has_error() && !is_object_loss(tree.error())) return tree.error();
  if (tree.has_value()) {
    ObjectResult<std::vector<ManifestEntry>> listed = objects_of(*tree, own.start);
    if (listed.has_error() && !is_object_loss(listed.error())) return listed.error();
    if (listed.has_value()) plan.objects = *std::move(listed);
    plan.listed_start = std::clamp(tree->root->start, own.start, own.end);
  } else {
    TRY(StoredLog stored, load_stored_log(job.store, uploads.folder));
    plan.objects = std::move(stored.objects);
  }
  std::erase_if(plan.objects,
                [&](const ManifestEntry& each) { return each.end <= plan.listed_start || each.end > own.end; });
  if ((plan.objects.empty() ? plan.listed_start : plan.objects.back().end) != own.end) {
    plan.obstacle =
        fmt::format("the list of this cluster's objects in {} is lost. To continue, delete the records below offset {}",
                    manifest_key(uploads.folder, own.manifest), own.end.value);
  } else if (plan.listed_start > own.start) {
    keep_local_records(job, uploads, plan);
  }
  return plan;
}

ObjectResult<RemotePartition> supersede_uploads(const RemoteJob& job, const LaterUploads& uploads,
                                                const DiscardPlan& plan) {
  protocol::check(plan.obstacle.empty(), "uploads are discarded only by a safe plan");
  const RemotePartition& own = uploads.own;
  const protocol::Uuid random = job.new_id();
  const Manifest head{.upload = {uploads.sequence_max + 1, own.manifest.leader_epoch, kRestoreWriter,
                                 protocol::Reader(std::as_bytes(std::span(random.bytes))).u64(), job.wall_ms()},
                      .start = plan.start,
                      .end = own.end,
                      .last_epoch = own.last_epoch,
                      .spanning = own.spanning};
  TRY(RemotePartition state, store_manifest_of(job.store, uploads.folder, own.index, head, plan.objects));
  state.gap_end = last_gap_end(plan.listed_start, plan.objects);  // the leader uploads the records below it again
  state.swept_start = own.swept_start;
  state.swept_sequence = std::min(own.swept_sequence, head.upload.sequence - kManifestsPerSweep);  // one is due at once
  return state;
}

}  // namespace braid::broker
