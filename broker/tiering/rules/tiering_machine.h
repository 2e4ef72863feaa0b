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
#include "broker/tiering/rules/backlog.h"

namespace braid::broker {

/// What a leader knows about a tiered partition at one moment.
struct TieringFacts {
  const RemotePartition& remote;  // durably committed
  const TieringSettings& settings;
  RetentionLimits retention;
  storage::Offset local_start;
  storage::Offset stable_end;  // the last stable offset
  storage::Offset end;
  std::int64_t appended_bytes = 0;
  bool disk_is_nearly_full = false;
  std::int64_t now_ms = 0;

  /// Where the next upload begins.
  storage::Offset upload_begin() const { return std::max(remote.end, local_start); }
};

/// One update of a partition's remote log: new objects, a higher start, or both.
struct UpdatePlan {
  RemotePartition before = {};
  storage::Offset begin = {};  // the range to upload, which may be empty
  storage::Offset end = {};
  std::int64_t object_bytes = 0;
  RetentionLimits retention = {};
  std::int64_t backlog_bytes_min = 0;  // from `begin` on
  std::int64_t now_ms = 0;
  bool looks_first = false;       // for another cluster's manifests
  ManifestPointer manifest = {};  // that of `before`, if it is in memory
};

/// Decides, for one partition in one leader epoch, when to upload, to expire and to delete. It has one task at a time,
/// and no I/O or clock: the caller runs each task and reports how it ended.
///
///     idle -> updating -> committing -> idle        idle -> sweeping -> committing -> idle
class TieringMachine {
 public:
  enum class Task : std::uint8_t { kNone, kUpdate, kSweep };
  using LocalSpans = std::function<std::vector<storage::Span>()>;

  explicit TieringMachine(Backoff backoff) : backoff_(backoff) {}

  /// Follows the partition, and returns the task that is due. It calls `spans` only when it has lost count of the
  /// bytes.
  Task observe(const TieringFacts& facts, const LocalSpans& spans);
  /// These begin the task that observe() has just returned.
  UpdatePlan begin_update(const TieringFacts& facts);
  void begin_sweep();

  void updated(RemoteUpdate update, ManifestPointer manifest);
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
  bool is_at_rest(std::int64_t now_ms) const {
    return stage_ == Stage::kIdle && now_ms >= retry_at_ms_ && !has_failed_sweep_;
  }
  bool has_failed_sweep() const { return has_failed_sweep_; }
  const Backlog& backlog() const { return backlog_; }

 private:
  enum class Stage : std::uint8_t { kIdle, kWorking, kCommitting };

  bool upload_is_due(const TieringFacts& facts) const;
  bool start_is_due(const TieringFacts& facts) const;

  Stage stage_ = Stage::kIdle;
  Backlog backlog_;
  Backoff backoff_;
  std::int64_t retry_at_ms_ = 0;
  std::int64_t sweep_at_ms_ = 0;
  bool has_looked_ = false;
  bool has_failed_sweep_ = false;
  ManifestPointer manifest_;  // the last one that this leader stored

  // -- the current task
  Task task_ = Task::kNone;
  storage::Offset planned_end_;
  std::int64_t planned_ms_ = 0;
  std::optional<std::int64_t> planned_bytes_;  // the running count at `planned_end_`, if that was the log end
  bool has_range_ = false;
  bool continues_upload_ = false;  // the last one ended before its range did
  RemoteUpdate update_;
  SweptRange swept_;
};

}  // namespace braid::broker
