#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/partition/remote/remote_state.h"
#include "broker/tiering/admin/remote_job.h"
#include "broker/tiering/catalog/catalog_format.h"

/// Finds what other writers have uploaded under this cluster's keys: a copy of the cluster, or the broker itself after
/// the backup on which it now runs. These functions block.
namespace braid::broker {

/// How the uploads of a partition relate to this cluster.
enum class UploadRelation : std::uint8_t {
  kNone,              // there are none
  kContinues,         // they continue its log
  kConflicts,         // it has other records at their offsets, or cannot tell
  kMissingPartition,  // its topic has fewer partitions
  kMissingTopic,      // it has no topic with that name
  kOtherGeneration,   // its topic with that name does not use their generation
  kRestored,          // it has restored a copy of them
};

struct LaterUploads {
  std::string name = {};  // of the topic
  protocol::Uuid topic = {};
  protocol::Uuid generation = {};
  std::string folder = {};
  RemotePartition own = {};  // as committed
  UploadRelation relation = UploadRelation::kNone;
  std::string reason = {};         // why they cannot be continued
  RemotePartition later = {};      // of their newest manifest; only its id if that is unreadable
  storage::Offset first = {};      // below it they have nothing that this cluster lacks
  storage::Offset local_end = {};  // when the log was compared with them
  std::int64_t sequence_max = 0;   // of all manifests in the folder
  bool has_own_manifest = false;
  std::vector<WriterId> writers = {};
  std::set<WriterId> continued_writers = {};        // of the uploads that an interrupted adoption has already continued
  std::optional<storage::Offset> missing_end = {};  // the bucket lacks the first objects, up to here
  bool is_offline = false;          // so it is unknown whether the local log has the records of the missing objects
  bool has_lost_objects = false;    // a restore needs --skip-lost
  bool lacks_later_object = false;  // which is no conflict, so only Discard::kAll gives up the intact ones
  bool replaces_markers = false;    // the local log ends in markers that may contradict them, and restarts at their end
};

/// The writers of the manifests that would stop the purge of an ended generation, such as a deleted topic's. Unless
/// they are adopted too, the purge would stop all uploads again. It lists every object that has not been purged yet.
ObjectResult<std::set<WriterId>> find_writers_of_ended_generations(const RemoteJob& job, const MetadataImage& image);

/// Whether a running broker of this cluster has this writer id.
bool is_running_writer(const MetadataImage& image, WriterId writer);

/// One entry for each partition of the tiered topics, and of the topics in the cluster's catalog.
Outcome<std::vector<LaterUploads>> find_later_uploads(const RemoteJob& job, const MetadataImage& image,
                                                      const std::vector<SavedTopic>& catalog);

/// The state with which a partition takes the uploads over.
RemotePartition continued_state(const LaterUploads& uploads);

}  // namespace braid::broker
