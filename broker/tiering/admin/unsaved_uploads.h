#pragma once

#include <set>
#include <vector>

#include "broker/tiering/admin/remote_job.h"
#include "broker/tiering/catalog/catalog.h"

namespace braid::broker {

/// Uploads do not wait for the catalog, so a cluster can be lost after a topic's first upload, or after that of a new
/// partition, and before its catalog says so. This completes the requested topics from the bucket's folders, and warns
/// of each that it changes. It returns the topics whose folders cannot be listed, and reports each as a problem.
/// It blocks.
std::set<const SavedTopic*> add_unsaved_uploads(const RemoteJob& job, std::vector<Catalog>& catalogs,
                                                RemoteReport& report);

}  // namespace braid::broker
