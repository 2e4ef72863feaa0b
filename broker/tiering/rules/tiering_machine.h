#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/partition/remote/commit_rules.h"
#include "broker/runtime/backoff.h"
#include "broker/tiering/manifest/manifest_builder.h"
#include "broker/tiering/manifest/recovery.h"
#include "broker/tiering/rules/backlog.h"

namespace braid::broker {

/// What a leader knows about a tiered partition at one moment.
struct TieringFacts {
  const RemotePartition& remote;  // durably committed
  const TieringSettings& settings;
  RemoteRetention retention;
  storage::Offset local_start;
  storage::Offset stable_end;  // the last stable offset
  storage::Offset end;
  std::int64_t appended_bytes = 0;
  bool disk_is_nearly_full = false;
  std::int64_t now_ms = 0;            // monotonic
  bool disk_is_full = false;          // it refuses records
  storage::Offset expiring_end = {};  // local retention waits to delete the records below it
  storage::Offset approved_end = {};  // and may do so below this one
  storage::AgeClock ages = {};

  /// Where the next upload begins.
  storage::Offset upload_begin() const { return std::max(remote.end, local_start); }
};

/// One update of a partition's remote log: new objects, a higher start, or both.
struct UpdatePlan {
  RemotePartition before = {};
  storage::Offset begin = {};  // the range to upload, which may be empty
  storage::Offset end = {};
  std::int64_t object_bytes = 0;
  RemoteRetention retention = {};
  std::int64_t backlog_bytes_min = 0;  // from `begin` on
  storage::AgeClock ages = {};
  bool looks_first = false;            // for another cluster's manifests
  ManifestPointer manifest = {};       // that of `before`, if it is in memory
  std::optional<OffsetGap> lost = {};  // set for a repair, whose range is what the local log has of the remote one
};

/// Reads back the objects that overlap [begin, end).
struct CheckPlan {
  RemotePartition state = {};
  storage::Offset begin = {};
  storage::Offset end = {};
  storage::Offset verified_end = {};  // of the objects below it, only the indexes are read
  bool is_complete = false;           // it is for check_all(), and not for local retention
  bool replaces_unreadable = false;   // an object that fails while others can be read counts as lost
};

struct CheckResult {
  storage::Offset readable_end = {};   // from the plan's begin on
  std::optional<OffsetGap> lost = {};  // covers the missing and damaged objects; empty if only the manifest is lost
  std::string loss = {};               // the first error
};

/// Decides, for one partition in one leader epoch, when to upload, to check, to expire and to delete. It has one task
/// at a time, and no I/O or clock: the caller runs each task and reports how it ended.
///
///     idle -> working -> committing -> idle        A check and a failed task have no commit.
class TieringMachine {
 public:
  enum class Task : std::uint8_t {
    kNone,
    kSweep,   // deletes objects
    kCheck,   // reads objects back
    kRepair,  // uploads again what a check has found lost
    kUpdate,  // stores new objects and a manifest
    kExpire,  // raises the log start without a write to the bucket, after an update has failed
  };
  using LocalSpans = std::function<std::vector<storage::Span>()>;

  explicit TieringMachine(Backoff backoff) : updates_{backoff}, sweeps_{backoff}, checks_{backoff} {}

  /// Follows the partition, and returns the task that is due. It calls `spans` only when it has lost count of the
  /// bytes.
  Task observe(const TieringFacts& facts, const LocalSpans& spans);
  /// Has the manifest checked, and all objects whose records are still local.
  void check_all() {
    unchecked_from_ = verified_end_ = storage::Offset{0};
    has_repaired_ = false;
  }

  /// These begin the task that observe() has just returned.
  UpdatePlan begin_update(const TieringFacts& facts);
  UpdatePlan begin_repair(const TieringFacts& facts);
  UpdatePlan begin_expiry(const TieringFacts& facts);
  CheckPlan begin_check(const TieringFacts& facts);
  /// Returns the state for run_sweep().
  RemotePartition begin_sweep(const TieringFacts& facts);

  /// Ends an update or a repair.
  void updated(RemoteUpdate update, ManifestPointer manifest);
  void expired(storage::Offset start);
  void checked(const CheckPlan& plan, const CheckResult& result);
  void swept(const SweptRange& range, std::size_t listed_objects, std::int64_t now_ms);
  void failed(std::int64_t now_ms);

  /// Whether a finished task waits for its commit. After a timeout the commit is simply repeated.
  bool awaits_commit() const { return stage_ == Stage::kCommitting; }
  /// The state to commit in place of the latest one. Nothing if the task is committed already, or never can be.
  std::optional<RemotePartition> decide(const RemotePartition& latest, const TieringSettings& settings) const;
  /// A commit with decide()'s result has succeeded, and `latest` is the state since.
  void commit_finished(const RemotePartition& latest);

  bool is_uploading() const { return stage_ == Stage::kWorking && task_ == Task::kUpdate && has_range_; }
  /// Whether it has no task, and does not wait to repeat a failed one.
  bool is_at_rest() const { return stage_ == Stage::kIdle && !has_failed_update() && !has_failed_deletion(); }
  bool has_failed_update() const { return updates_.has_failed; }
  bool has_failed_deletion() const { return sweeps_.has_failed || checks_.has_failed; }
  const Backlog& backlog() const { return backlog_; }
  /// The first manifest that this leader has committed, or an empty id.
  const UploadId& first_commit() const { return first_commit_; }

 private:
  enum class Stage : std::uint8_t { kIdle, kWorking, kCommitting };

  /// Each kind of task has its own pause after a failure, so that none can starve another.
  struct Retries {
    Backoff backoff;
    std::int64_t at_ms = 0;
    bool has_failed = false;

    /// Whether to run the task now. A failure is forgotten once the task is no longer needed.
    bool admit(bool is_needed, std::int64_t now_ms);
    void succeeded();
  };

  bool upload_is_due(const TieringFacts& facts) const;
  bool has_expired_objects(const TieringFacts& facts) const;
  void begin(Task task);
  UpdatePlan plan_for(const TieringFacts& facts) const;

  Stage stage_ = Stage::kIdle;
  Backlog backlog_;
  Retries updates_;
  Retries sweeps_;
  Retries checks_;  // and repairs
  bool has_looked_ = false;
  bool has_repaired_ = false;  // since the last check that passed
  bool may_expire_ = false;    // once after each failed update
  ManifestPointer manifest_;   // the last one that this leader stored
  UploadId first_commit_;
  storage::Offset verified_end_;
  std::optional<storage::Offset> unchecked_from_;  // during check_all()
  std::optional<OffsetGap> lost_;

  // -- the current task
  Task task_ = Task::kNone;
  storage::Offset planned_end_;
  std::int64_t planned_ms_ = 0;
  std::optional<std::int64_t> planned_bytes_;  // the running count at `planned_end_`, if that was the log end
  bool has_range_ = false;
  bool continues_upload_ = false;  // the last one ended before its range did
  RemoteUpdate update_;
  SweptRange swept_;
  storage::Offset expired_end_;
};

}  // namespace braid::broker
