#pragma once

#include <cstddef>
#include <cstdint>
#include <semaphore>
#include <string>
#include <vector>

#include "broker/partition/remote/remote_state.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/remote_job.h"
#include "broker/tiering/manifest/recovery.h"

namespace braid::broker {

struct RemotePartitionCopy {
  ObjectStore& source;    // it is only read
  std::string from = {};  // both are folders of a partition
  std::string to = {};
  std::int32_t index = 0;
  std::size_t threads = 1;
  bool skips_lost = false;
};

/// Adds a note if the log's list of objects was rebuilt, and one for each gap in it. A gap fails unless it is skipped.
ObjectResult<> accept_stored_log(const StoredLog& stored, bool skips_lost, std::vector<std::string>& notes);

/// The threads of one job share it.
using LargeCopies = std::counting_semaphore<kLargeCopiesMax>;

/// Verifies and copies the objects of load_stored_log(), and stores a manifest of the copies. Returns the
/// state to commit, which has no manifest if the source has nothing. `notes` get what was lost. It blocks.
///
/// The keys of the copies follow from those of the source, so a repetition skips what is there and writes no key with
/// other content.
ObjectResult<RemotePartition> copy_partition(ObjectStore& store, const RemotePartitionCopy& copy, LargeCopies& large,
                                             JobProgress& progress, std::vector<std::string>& notes);

}  // namespace braid::broker
