#pragma once

#include <cstddef>
#include <cstdint>
#include <semaphore>
#include <string>
#include <vector>

#include "broker/partition/remote/remote_state.h"
#include "broker/tiering/admin/limits.h"
#include "broker/tiering/admin/remote_job.h"

namespace braid::broker {

struct RemotePartitionCopy {
  std::string from = {};  // both are folders of a partition
  std::string to = {};
  std::int32_t index = 0;
  std::size_t threads = 1;
  std::vector<std::string>* losses = nullptr;  // if given, lost objects are described here and left out
};

/// The threads of one job share it.
using LargeCopies = std::counting_semaphore<kLargeCopiesMax>;

/// Verifies and copies the objects of the source's newest manifest, and stores a manifest of the copies. Returns the
/// state to commit, which has no manifest if the source has none. It blocks.
///
/// The keys of the copies follow from those of the source, so a repetition skips what is there and writes no key with
/// other content.
ObjectResult<RemotePartition> copy_partition(ObjectStore& store, const RemotePartitionCopy& copy, LargeCopies& large,
                                             JobProgress& progress);

}  // namespace braid::broker
