#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/partition/remote/writers.h"
#include "broker/tiering/rules/tiering_machine.h"

/// Carries out the tasks of a TieringMachine on an object store. These functions block and keep no state. None of them
/// changes the log, so any of them may be abandoned at any point. With `suspects` in its result, a task has done
/// nothing.
namespace braid::broker {

using ListedPageVisitor = std::function<ObjectResult<>(const std::vector<ListedObject>&)>;

/// Lists a folder and its subfolders, with one page in memory at a time.
ObjectResult<> for_each_listed_page(ObjectStore& store, const std::string& folder, const ListedPageVisitor& visit);

/// Where a task works, and whom it trusts.
struct BucketPlace {
  ObjectStore& store;
  std::string folder;  // of the partition, or of the generation that is deleted
  RemoteWriters writers;
  /// If set, it judges a manifest that follows the committed one, and could be the leftover of a crash.
  std::function<ObjectResult<bool>(const UploadId&)> has_records_of_another_log = {};
  UploadId first_commit = {};  // see TieringMachine::first_commit()
};

/// Lists the partition's manifests, and returns those that another cluster may have written.
ObjectResult<std::vector<UploadId>> look_for_suspects(const BucketPlace& place, const UploadId& committed);

struct StoredObject {
  ObjectSummary summary;
  std::vector<SpanningTransaction> open;
};

/// Stores the next object, from `begin` to at most the plan's end, under the key that `key_of` returns for its summary.
/// `open` are the transactions that are open at `begin`.
using ObjectUploader =
    std::function<ObjectResult<StoredObject>(storage::Offset begin, const std::vector<SpanningTransaction>& open,
                                             const std::function<std::string(const ObjectSummary&)>& key_of)>;

/// The objects of one attempt. If it fails, no sweep may delete them until a later attempt is committed, and meanwhile
/// they would fill the bucket.
class UploadAttempt {
 public:
  /// The place must outlive this object.
  UploadAttempt(const BucketPlace& place, const UploadId& upload) : place_(place), upload_(upload) {}

  ObjectResult<StoredObject> store(const ObjectUploader& upload_object, storage::Offset begin,
                                   const std::vector<SpanningTransaction>& open);
  /// Tries to delete the manifest and the objects, and returns `error`.
  ObjectError abandon(ObjectError error);

 private:
  const BucketPlace& place_;
  const UploadId upload_;
  std::vector<std::string> keys_;
};

struct UpdateResult {
  std::vector<UploadId> suspects = {};
  RemoteUpdate update = {};
  ManifestPointer manifest = {};
};

/// Stores the objects, and then the manifest. After each object it asks `has_time` whether to go on. If an object
/// other than the first cannot be read from the log or stored, the update ends before it.
ObjectResult<UpdateResult> run_update(const BucketPlace& place, const UpdatePlan& plan, const UploadId& upload,
                                      const ObjectUploader& upload_object, const std::function<bool()>& has_time);

/// The log start after retention. It only reads.
ObjectResult<storage::Offset> run_expiry(const BucketPlace& place, const UpdatePlan& plan);

struct SweepResult {
  std::vector<UploadId> suspects = {};
  SweptRange range = {};
  std::size_t listed_objects = 0;
  std::size_t deleted_objects = 0;
};

/// Deletes what no manifest from the one of `state` on can need. `state` is durably committed, and may be outdated.
ObjectResult<SweepResult> run_sweep(const BucketPlace& place, const RemotePartition& state);

/// Deletes everything in the folder of a generation that has ended. `sequence_max` is the highest that it committed.
ObjectResult<SweepResult> run_purge(const BucketPlace& place, std::int64_t sequence_max);

}  // namespace braid::broker
