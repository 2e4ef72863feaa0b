#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/partition/remote/spanning_transaction.h"
#include "broker/runtime/shared_index.h"
#include "protocol/base/uuid.h"
#include "storage/types.h"

/// What the metadata says about the remote part of a tiered topic: docs/internals/decisions/tiered_storage.md.
namespace braid::broker {

/// Identifies the process that wrote an object. It is random, and committed before its first use.
using WriterId = std::uint64_t;
/// The writer of what `braid remote restore` copies. Every cluster trusts it.
inline constexpr WriterId kRestoreWriter = 1;

/// Identifies one attempt to change a partition's remote log. It is part of the key of all that the attempt writes.
struct UploadId {
  std::int64_t sequence = 0;  // one more than that of the manifest that it replaces; 0: none
  storage::LeaderEpoch leader_epoch = {};
  WriterId writer = 0;
  std::uint64_t random = 0;
  std::int64_t time_ms = 0;  // when it began

  bool empty() const { return sequence == 0; }
  bool operator==(const UploadId&) const = default;
};

/// The totals of the objects that end above a log start. An object counts whole.
struct RemoteTotals {
  std::int64_t objects = 0;
  std::int64_t bytes = 0;  // of record batches
  std::int64_t timestamp_max = -1;
  std::int64_t oldest_bytes = 0;  // these two describe the first object, which retention deletes next
  std::int64_t oldest_age_from_ms = 0;

  bool operator==(const RemoteTotals&) const = default;
};

/// The committed state of one partition. The records [start, end) are in the objects that the manifest lists.
struct RemotePartition {
  std::int32_t index = 0;
  storage::Offset start = {};
  storage::Offset end = {};
  storage::LeaderEpoch last_epoch{-1};  // of the record before `end`; -1 if it was deleted without an upload
  UploadId manifest = {};
  storage::Offset manifest_start = {};  // below `start` from DeleteRecords until the next manifest
  RemoteTotals totals = {};             // from `manifest_start` on
  storage::Offset gap_end = {};         // if it is above `start`, some records below it are in neither tier
  storage::Offset swept_start = {};     // the objects below it have been deleted
  std::int64_t swept_sequence = 0;      // and so has all that the manifest with this sequence did not need
  std::int64_t unswept_objects = 0;     // these two are of the expired objects above `swept_start`
  std::int64_t unswept_bytes = 0;
  std::vector<SpanningTransaction> spanning = {};  // open at `end`; at most kSpanningInMetadataMax

  bool has_records() const { return start < end; }
  bool operator==(const RemotePartition&) const = default;
};

struct RemotePartitionsByIndex {
  using Key = std::int32_t;
  static Key key(const RemotePartition& partition) { return partition.index; }
  static bool less(Key a, Key b) { return a < b; }
};

/// One generation of a topic's remote log. It lasts from the first use until tiering is switched off or the topic is
/// deleted. Immutable once shared.
struct RemoteTopic {
  protocol::Uuid generation = {};
  std::int64_t started_ms = 0;
  std::string folder = {};  // see generation_folder()
  SharedIndex<RemotePartition, RemotePartitionsByIndex> partitions = {};

  /// Null if nothing has been committed for the partition.
  const RemotePartition* find(std::int32_t index) const { return partitions.find(index).get(); }
};

/// The keys of a topic with remote.storage.enable=true, with the values -2 and -1 of Kafka's keys resolved. A negative
/// limit is no limit.
struct TieringSettings {
  std::int64_t local_retention_ms = -1;
  std::int64_t local_retention_bytes = -1;
  std::int64_t copy_lag_ms = 0;
  std::int64_t copy_lag_bytes = -1;
  std::int64_t upload_bytes = 0;
  std::int64_t upload_ms = 0;
  bool copy_disabled = false;
};

}  // namespace braid::broker
