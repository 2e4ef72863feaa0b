#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "protocol/base/result.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/clock/age_clock.h"
#include "storage/compaction/compaction_constraints.h"
#include "storage/relocation/relocated_files.h"
#include "storage/types.h"

namespace braid::storage {

/// What the cleaner needs from the broker. The cleaner is sequential code on a thread of its own; it reaches partition
/// state only through on_lane(). Tests run it on one thread with a host that calls jobs directly.
class CleanerHost {
 public:
  virtual ~CleanerHost() = default;

  // -- On the cleaner's thread.

  /// Runs the job on the lane and waits for it. This and pause() fail with operation_canceled during shutdown. From
  /// then until Cleaner::run() returns, the lane must not use the store.
  virtual protocol::Result<void> on_lane(const std::function<void()>& job) = 0;
  virtual protocol::Result<void> pause(std::int64_t duration_ms) = 0;
  /// The host may drop errors to limit their rate. An alert is an error that it never drops.
  enum class Severity : std::uint8_t { kInfo, kWarning, kError, kAlert };
  virtual void report(Severity severity, const std::string& message) = 0;

  // -- On the lane.

  virtual CleanerSettings settings() = 0;
  /// The broker's clock, advanced to the present.
  virtual AgeClock& ages() = 0;
  struct Cleanable {
    CleaningPolicy policy;
    Offset stable_end;                // the last stable offset: nothing at or above it is compacted
    bool applies_retention = true;    // false on a follower, which takes its log start from the leader
    Offset high_watermark = {};       // nothing at or above it is deleted; never counts as below stable_end
    Offset retained_from{INT64_MAX};  // retention keeps the records from here on
    bool has_local_limits = false;    // the policy's retention deletes only copies of remote records
    bool frees_full_disk = false;     // the policy's size limit is not configured: it makes room on a nearly full disk
  };
  /// Nothing for an internal partition, which the cleaner never changes.
  virtual std::optional<Cleanable> cleanable(const PartitionKey& key) = 0;
  /// Whether rewrite_internal_topics() covers a partition that is not cleanable. It does not cover a user's
  /// partition that is moving to another directory, or one that is stored but not served.
  virtual bool is_rewritable(const PartitionKey& /*key*/) { return true; }
  /// The settings of the partition's topic, also while the partition is moving or after it has left this store. Nothing
  /// if the topic is unknown.
  virtual std::optional<CleaningPolicy> topic_policy(const PartitionKey& key) = 0;
  /// For a compaction whose dirty range is [begin, end).
  virtual CompactionConstraints constraints(const PartitionKey& key, Offset begin, Offset end) = 0;
  /// Retention wants to delete the batches below `end`. After a refusal, it asks again in its next round.
  virtual bool may_expire(const PartitionKey& /*key*/, Offset /*end*/) { return true; }
  /// The batches below `end` are about to be deleted or compacted: LogStore::keep_state must cover them.
  virtual void keep_producers(const PartitionKey& key, Offset end) = 0;
  /// The aborted records below `end` have been removed, durably.
  virtual void compacted(const PartitionKey& key, Offset end) = 0;
  /// Retention has moved the partition's log start, durably.
  virtual void start_moved(const PartitionKey& key) = 0;
  /// Asks the internal partitions of this store to append their live records again, because they pin an old file.
  virtual void rewrite_internal_topics() = 0;
};

}  // namespace braid::storage
