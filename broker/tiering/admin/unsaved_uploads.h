#pragma once

#include <vector>

#include "broker/tiering/admin/remote_job.h"
#include "broker/tiering/catalog/catalog.h"

namespace braid::broker {

/// Uploads do not wait for the catalog, so a cluster can be lost after a topic's first upload, or after that of a new
/// partition, and before its catalog says so. This completes the requested topics from the bucket's folders, and warns
/// of each that it changes. A folder that cannot be listed is a problem of its topic alone. It blocks.
void add_unsaved_uploads(const RemoteJob& job, std::vector<Catalog>& catalogs, RemoteReport& report);

}  // namespace braid::broker
