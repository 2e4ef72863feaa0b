#pragma once

#include <cstdint>
#include <set>
#include <string>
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

/// A topic that has uploads but no entry in a catalog. Only its id is known, so it is named `recovered-ID`, and its
/// configuration keeps all records.
struct UnsavedTopic {
  SavedTopic topic = {};
  std::int64_t uploaded_ms = 0;  // of the latest upload that was seen
};

/// Searches a cluster_folder() for topics that are not `known`. It leaves out the copies of unfinished restores, and
/// what this cluster has or is deleting. It blocks.
Outcome<std::vector<UnsavedTopic>> find_unsaved_topics(const RemoteJob& job, ObjectStore& store,
                                                       const std::string& folder,
                                                       const std::set<protocol::Uuid>& known);

/// Completes the saved `topics` of this cluster: a topic of a backup may have begun to upload after it, in a generation
/// that no catalog names yet. It blocks.
Outcome<> add_unsaved_generations(const RemoteJob& job, const MetadataImage& image, std::vector<SavedTopic>& topics);

/// Appends a catalog without a store folder for the unsaved topics of a cluster, if there are any, and warns of each.
/// Those that may have been deleted are only added to a listing, or if the request names them. It blocks.
Outcome<> add_unsaved_topics(const RemoteJob& job, ObjectStore& store, const std::string& folder,
                             std::vector<Catalog>& catalogs, RemoteReport& report);

}  // namespace braid::broker
