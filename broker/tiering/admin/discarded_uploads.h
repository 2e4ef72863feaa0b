#pragma once

#include <string>
#include <vector>

#include "broker/tiering/admin/later_uploads.h"
#include "broker/tiering/manifest/manifest_tree.h"

/// Discards later uploads by storing the partition's own list of objects above all other manifests, which the next
/// sweep then deletes. These functions block.
namespace braid::broker {

/// What a partition keeps when its later uploads are discarded.
struct DiscardPlan {
  std::vector<ManifestEntry> objects = {};
  storage::Offset listed_start = {};  // the other writer has deleted the objects below it
  storage::Offset start = {};         // lower if the local log still has some of their records
  std::string obstacle = {};          // if set, why the uploads cannot be discarded safely
};

/// Changes nothing. If the other writer has deleted the partition's own list, it is recovered from the later one.
ObjectResult<DiscardPlan> plan_discard(const RemoteJob& job, const LaterUploads& uploads);
/// Returns the state to commit.
ObjectResult<RemotePartition> supersede_uploads(const RemoteJob& job, const LaterUploads& uploads,
                                                const DiscardPlan& plan);

}  // namespace braid::broker
