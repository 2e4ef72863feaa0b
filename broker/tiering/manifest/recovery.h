#pragma once

#include <functional>
#include <string>
#include <vector>
#include "broker/tiering/manifest/stored_partition.h"

namespace braid::broker {

struct FoundObject {
  ObjectName name;
  ListedObject listed;
};

/// Lists the wanted objects with records in a partition's folder, in offset order. Of two that overlap, it takes the
/// later upload, because the earlier one was abandoned or replaced. This and the functions below block.
ObjectResult<std::vector<FoundObject>> find_objects(ObjectStore& store, const std::string& folder,
                                                    const std::function<bool(const ObjectName&)>& is_wanted);
/// Builds manifest entries from the objects' own indexes. It leaves out those that are missing or damaged.
ObjectResult<std::vector<ManifestEntry>> recover_entries(ObjectStore& store, const std::vector<FoundObject>& objects);

struct OffsetGap {
  storage::Offset begin = {};
  storage::Offset end = {};
};

/// The parts of [begin, end) that none of the objects holds.
std::vector<OffsetGap> find_gaps(const std::vector<ManifestEntry>& objects, storage::Offset begin, storage::Offset end);

/// All that a bucket has of one partition.
struct StoredLog {
  Manifest head = {};  // its entries do not count; its id is empty if there is neither a manifest nor an object
  std::vector<ManifestEntry> objects = {};
  std::string manifest_error = {};   // set if some or all of the list comes from the objects
  std::vector<OffsetGap> gaps = {};  // in that part
};

/// Reads the newest manifest, and adds the later objects. If that manifest is lost, the objects themselves
/// give the list, and an earlier manifest the log start. Different results have different ids.
ObjectResult<StoredLog> load_stored_log(ObjectStore& store, const std::string& folder);

}  // namespace braid::broker
