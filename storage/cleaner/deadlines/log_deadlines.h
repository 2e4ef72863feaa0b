#pragma once

#include <boost/container/flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "storage/cleaner/survey/survey.h"
#include "storage/files/file_drops.h"
#include "storage/files/number_file.h"
#include "storage/relocation/store_changes.h"
#include "storage/space/spare_file.h"
#include "storage/types.h"

namespace braid::storage {

inline constexpr std::string_view kLogDeadlinesPath = "commitlog.deadlines";

/// Knows by when each CommitLog file must have left the disk: segment.ms after the first of its records stopped being
/// served. A freed file keeps its deadline for as long as any of its bytes remain. This class has no clock and does no
/// I/O. The format of its state is in docs/internals/formats/deadlines.md.
///
/// Every `segment_ms` here is the erasure_ms() of a topic: its segment.ms less a step of retention.
class LogDeadlines {
 public:
  /// Offsets of a partition, some of which have stopped being served.
  struct Loss {
    std::size_t partition = 0;  // index into the survey
    Offset begin = {};
    Offset end = {};
  };
  /// The directory at the end of a round.
  struct Round {
    const Survey& survey;
    std::span<const LogPosition> files;  // of the log, oldest first; not empty
    std::span<const SpareFile> spares;
    const FileDrops& inherited;  // from before the start; counts in the first round only
    std::int64_t now_ms = 0;
    std::int64_t slack_ms = 0;  // a file is overdue this long after its deadline
  };

  /// Fails with corrupt.
  static protocol::Result<LogDeadlines> decode(protocol::ByteView numbers);
  NumberList encode() const;
  /// Whether encode() has changed since the last call of note_stored().
  bool is_changed() const { return is_changed_; }
  void note_stored() { is_changed_ = false; }

  /// The losses since the last call. The caller finds their files and passes them to note_files().
  std::vector<Loss> take_losses(const Survey& survey);
  void note_files(std::span<const LogPosition> files, std::int64_t segment_ms, std::int64_t now_ms);
  /// `drops` has all removals and truncations up to `log_end` that no earlier call had.
  void note_drops(const DroppedRecords& drops, LogPosition log_end, std::int64_t now_ms);
  /// Follows the two calls above.
  void finish_round(const Round& round);
  /// A setback postpones no deadline. The deadlines that a gap has passed are due at its end, and are not overdue yet.
  void clock_jumped(std::int64_t from_ms, std::int64_t to_ms);
  /// Keeps what ShrinkingJob has found overdue, by topic name, for `inspect space`.
  void note_segments(const Survey& survey, const std::map<std::string, std::int64_t>& overdue_bytes);

  const std::map<LogPosition, std::int64_t>& by_file() const { return deadlines_; }
  bool is_overdue(LogPosition file, std::int64_t now_ms) const;
  const std::map<TopicId, std::int64_t>& overdue_segment_bytes() const { return overdue_segment_bytes_; }
  /// The drops up to this position have been noted.
  LogPosition noted_end() const { return noted_end_; }
  /// When the last file of the log was first seen.
  std::int64_t active_since_ms() const { return active_since_ms_; }

 private:
  /// What is needed if the topic is removed just before a crash.
  struct Topic {
    std::int64_t segment_ms = INT64_MAX;
    LogPosition first_file = {};  // at or below its first record
    std::int64_t partitions = 0;
    bool operator==(const Topic&) const = default;
  };
  using Topics = boost::container::flat_map<TopicId, Topic>;  // every round builds it again, in order
  struct Seen {
    Offset lost_end = {};
    std::int64_t segment_ms = 0;
    std::uint32_t truncations = 0;
  };

  Topics list_topics(const Survey& survey) const;
  void note_unrecorded_drops(const Round& round, const Topics& topics);

  // Stored.
  std::map<LogPosition, std::int64_t> deadlines_;
  std::map<TopicId, std::int64_t> overdue_segment_bytes_;
  Topics topics_;
  std::optional<LogPosition> active_file_;
  std::int64_t active_since_ms_ = 0;
  std::int64_t slack_ms_ = 0;
  LogPosition noted_end_;

  std::optional<LogPosition> restored_end_ = LogPosition{0};  // noted_end_ at the start, until the first round
  std::unordered_map<PartitionId, Seen> partitions_;
  std::int64_t dropped_segment_ms_ = INT64_MAX;  // the smallest of this round's drops
  bool is_changed_ = false;
};

}  // namespace braid::storage
