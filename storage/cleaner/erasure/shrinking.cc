#include "storage/cleaner/erasure/shrinking.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

bool is_same_segment(const Span& one, const Span& other) {
  return (one.place == Span::Place::kRelocated) == (other.place == Span::Place::kRelocated) &&
         one.first_timestamp == other.first_timestamp && one.begin < other.end && other.begin < one.end;
}

}  // namespace

Result<void> ShrinkingJob::run_round(const CleanerRound& round) {
  const Survey& survey = round.survey;
  const std::int64_t now_ms = round.now_ms;
  const std::int64_t check_interval_ms = round.settings.retention_interval_ms;
  access_.set_segment_budget({check_interval_ms, std::ssize(survey)});
  std::vector<SegmentDeadlines::Deadline> deadlines = deadlines_.update(survey, now_ms, check_interval_ms);
  overdue_bytes_.clear();
  for (const SegmentDeadlines::Deadline& each : deadlines)
    if (later_by(each.at_ms, check_interval_ms) < now_ms)
      overdue_bytes_[survey[each.partition].topic_name] += each.span.dead_bytes.value_or(1);
  if (!round.checks.retention) return protocol::ok();
  // The next check may come a tick late, so this one looks a tick ahead.
  std::erase_if(deadlines, [&](const auto& each) { return each.at_ms >= now_ms + kCleanerTickMs; });
  std::ranges::stable_sort(deadlines, {}, &SegmentDeadlines::Deadline::at_ms);
  waiting_.clear();
  for (const SegmentDeadlines::Deadline& each : deadlines) waiting_.push_back({survey[each.partition], each.span});
  return protocol::ok();
}

std::int64_t ShrinkingJob::overdue_bytes() const {
  std::int64_t sum = 0;
  for (const auto& [topic, bytes] : overdue_bytes_) sum += bytes;
  return sum;
}

void ShrinkingJob::clock_jumped(std::int64_t from_ms, std::int64_t to_ms) {
  deadlines_.clock_jumped(from_ms, to_ms);
  if (copy_) copy_->begun_ms += to_ms - from_ms;
  next_warning_ms_ = 0;
}

Result<void> ShrinkingJob::step(std::int64_t now_ms) {
  SegmentCommits commits(access_);
  do {
    if (!copy_) {
      if (access_.is_replacing(waiting_.front().partition.entry.key) &&
          waiting_.front().partition.id != compaction_.current_partition())
        break;  // its other segment waits for the commit
      Task task = std::move(waiting_.front());
      waiting_.pop_front();
      if (task.partition.id != compaction_.current_partition())
        TRY_DO(access_.contain(begin(task, now_ms), activity(), task.partition));
      if (!copy_) continue;
    }
    const Result<Work> work = copy_batches(commits);
    if (work.has_error()) TRY_DO(access_.contain(work.error(), activity(), copy_->partition));
    if (work.has_value() && *work == Work::kRemains) break;
    copy_.reset();
  } while (has_work() && !commits.is_full() && !access_.step_is_over());
  return commits.commit();
}

Result<void> ShrinkingJob::begin(Task& task, std::int64_t now_ms) {
  SurveyedPartition& partition = task.partition;
  TRY_DO(access_.refresh_if_current(partition));
  const auto span =
      std::ranges::find_if(partition.spans, [&](const Span& each) { return is_same_segment(each, task.span); });
  if (span == partition.spans.end() || span->dead_bytes == 0) return protocol::ok();
  // The copy must not take the last inodes or the last free space from the producers. Each round warns of the former.
  const DiskPressure disk = access_.disk_pressure();
  if (disk.lacks_inodes) return protocol::ok();
  if (const std::int64_t needed_bytes = 2 * span->bytes + kRelocationSlackBytes; disk.available_bytes < needed_bytes) {
    if (now_ms < next_warning_ms_) return protocol::ok();
    next_warning_ms_ = now_ms + kShortfallLogIntervalMs;
    access_.host().report(CleanerHost::Severity::kWarning,
                          "deleted records of " + partition.name() + " stay on the disk longer than segment.ms; " +
                              "erasing them needs " + std::to_string((needed_bytes >> 20) + 1) + " MiB of free space");
    return protocol::ok();
  }
  if (span->end > task.span.end) TRY_DO(access_.sync());  // no crash may take back what has arrived since the survey
  const SegmentRolling rolling = access_.segment_budget().for_shrinking(partition.configured);
  copy_ =
      Copy{{partition, *span}, now_ms, span->begin, std::make_shared<SegmentReplacement>(access_, partition, rolling)};
  return protocol::ok();
}

Result<Work> ShrinkingJob::copy_batches(SegmentCommits& commits) {
  Copy& copy = *copy_;
  // After a truncation, the names of the new files may belong to live segments.
  bool exists = false;
  TRY_DO(access_.host().on_lane([&] { exists = access_.exists(copy.partition); }));
  if (!exists) return Work::kDone;
  if (copy.segments->writer().written_bytes() == 0) TRY_DO(commits.prepare());
  const auto append = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    TRY_DO(copy.segments->writer().append(batch.bytes()));
    copy.position = Offset{batch.next_offset()};
    access_.spend(2 * batch.bytes().size());
    return continue_if(!access_.step_is_over());
  };
  TRY_DO(access_.scan(copy.partition, copy.position, copy.span.end, append));
  if (copy.position < copy.span.end) return Work::kRemains;
  if (copy.position > copy.span.end) return make_error_code(StorageErrc::stale_read);

  TRY_DO(copy.segments->finish(commits, [this, copy] { return record(copy); }));
  return Work::kDone;
}

// Meanwhile the log start may have moved, and relocation may have added segments.
Result<LogPosition> ShrinkingJob::record(const Copy& copy) {
  if (!access_.exists(copy.partition)) return make_error_code(StorageErrc::stale_read);
  RelocationEntry changed = access_.store().table().entry(copy.partition.id);
  const auto& segments = changed.segments;
  const bool is_relocated = copy.span.place == Span::Place::kRelocated;
  const bool is_unchanged = is_relocated ? !segments.empty() && segments.front().info.end == copy.span.end
                                         : segments.empty() || changed.boundary == copy.span.begin;
  if (!is_unchanged || changed.start >= copy.span.end || changed.generation != copy.partition.entry.generation)
    return make_error_code(StorageErrc::stale_read);
  copy.segments->apply(changed, copy.span.begin, copy.span.end);
  TRY(const LogPosition position, access_.store().commit(copy.partition.id, std::move(changed),
                                                         copy.span.dead_bytes.value_or(0) + copy.span.bytes));
  access_.counters().shrinking_written_bytes += copy.segments->writer().written_bytes();
  deadlines_.note_shrinking(copy.partition.id, copy.span, copy.begun_ms);
  return position;
}

}  // namespace braid::storage
