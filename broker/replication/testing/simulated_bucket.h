#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "broker/replication/testing/simulated_world.h"
#include "broker/testing/memory_object_store.h"
#include "broker/tiering/manifest/manifest_tree.h"

namespace braid::broker {

/// A bucket with faults, and what its committed manifests promise. An object holds SimulatedBatches as they are in
/// memory. The checks read the bucket directly, and use none of the rules for uploads and deletions.
class SimulatedBucket {
 public:
  explicit SimulatedBucket(SimulatedWorld& world);

  static std::string folder_of(std::size_t partition) { return "topic/" + std::to_string(partition) + "/"; }
  ObjectStore& store() { return store_; }
  MemoryBucket& contents() { return store_.bucket(); }

  /// Begins and ends outages, and delivers late requests.
  void step();
  /// Reads the latest committed range from the bucket. It must be whole, and equal to what was read earlier.
  void check_remote_log(std::size_t partition);
  /// A replica serves its records below `end`. They must equal the remote ones, and it must not lack any of those.
  void check_replica(std::size_t partition, const SimulatedLog& log, const RemotePartition& state, storage::Offset end);

 private:
  ObjectResult<ManifestPointer> load(const std::string& key);

  SimulatedWorld& world_;
  MemoryObjectStore store_;
  protocol::Instant outage_until_;
  bool is_full_ = false;                                // the outage concerns only writes
  PerPartition<std::vector<SimulatedBatch>> uploaded_;  // all that a committed manifest has ever listed
};

}  // namespace braid::broker
