#include "storage/cleaner/retention.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

namespace braid::storage {
namespace {

/// Partitions that share their reads. Each of them reads at least one batch, whatever is left of the allowance.
constexpr std::size_t kJointSearchesMax = 1024;

/// Retention waits for an open transaction only while that holds back little. Kafka does not wait at all.
Offset deletable_end(const SurveyedPartition& partition) {
  std::int64_t held_bytes = 0;
  for (const Span& span : partition.spans)
    if (span.begin >= partition.stable_end && span.dead_bytes) held_bytes += span.bytes;
  return std::min(partition.retained_from,
                  held_bytes > kHeldByTransactionBytesMax ? partition.high_watermark : partition.stable_end);
}

/// Decides for the oldest records of a partition, a span or a batch at a time, whether they are deleted.
class Expiry {
 public:
  Expiry(const SurveyedPartition& partition, std::int64_t now_ms)
      : partition_(partition), now_ms_(now_ms), end_(deletable_end(partition)), left_bytes_(partition.live_bytes()) {
    // A size that is only an upper bound must not delete anything that precedes it.
    for (const Span& span : partition.spans)
      if (!span.dead_bytes) unmeasured_end_ = span.end;
  }

  Offset end() const { return end_; }
  bool is_due(const Span& batch) const {
    return is_due(batch, partition_.age_from_ms(batch.end, batch.timestamp_max, now_ms_));
  }
  bool take_batch(const Span& batch) { return is_due(batch) && take(batch); }
  bool take_span(const Span& span) { return is_due(span, partition_.age_from_ms(span, now_ms_)) && take(span); }

 private:
  bool is_due(const Span& records, std::int64_t from_ms) const {
    const CleaningPolicy& policy = partition_.policy;
    if (records.end > end_) return false;
    const bool too_old = policy.retention_ms >= 0 && later_by(from_ms, policy.retention_ms) < now_ms_;
    return too_old || (policy.retention_bytes >= 0 && records.end >= unmeasured_end_ &&
                       left_bytes_ - records.bytes >= policy.retention_bytes);
  }
  bool take(const Span& records) {
    left_bytes_ -= records.bytes;
    return true;
  }

  const SurveyedPartition& partition_;
  const std::int64_t now_ms_;
  const Offset end_;
  std::int64_t left_bytes_;
  Offset unmeasured_end_;
};

Span span_of(const protocol::RecordBatch& batch) {
  return {
      .end = Offset{batch.next_offset()}, .bytes = std::ssize(batch.bytes()), .timestamp_max = batch.max_timestamp()};
}

bool needs_age_mark(const SurveyedPartition& partition, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  const RelocationEntry& entry = partition.entry;
  if (policy.retention_ms < 0 && policy.relocate_after_ms < 0 && !policy.compacts) return false;
  // A mark stays until the records that it covers have been dealt with.
  const Offset done = policy.retention_ms >= 0 ? entry.start
                      : policy.compacts        ? std::max(entry.start, entry.compaction.clean_end)
                                               : entry.boundary;
  if (entry.age_mark.end > done && entry.age_mark.time_ms <= now_ms) return false;
  return partition.has_unusable_timestamps(done, now_ms);
}

}  // namespace

void Retention::elapsed(std::int64_t duration_ms) {
  allowance_bytes_ = std::min(allowance_bytes_ + duration_ms * kScanBytesPerMs, kScanBytesMax);
}

Result<void> Retention::measure(Survey& survey) {
  std::deque<std::pair<SurveyedPartition*, Cut>> cuts;
  std::vector<StoreAccess::JointScan> scans;
  std::int64_t planned_bytes = 0;
  for (SurveyedPartition& partition : survey) {
    for (const Span& span : partition.spans) {
      if (span.dead_bytes || planned_bytes >= allowance_bytes_) continue;
      planned_bytes += span.bytes;
      Cut& cut = cuts.emplace_back(&partition, Cut{span.begin, span.bytes}).second;
      const auto subtract = [this, &cut](const protocol::RecordBatch& batch) {
        *cut.dead_bytes -= std::ssize(batch.bytes());
        allowance_bytes_ -= std::ssize(batch.bytes());
        return ScanStep::kContinue;
      };
      const auto discard = [&cut](const boost::system::error_code& /*error*/) { cut.dead_bytes.reset(); };
      scans.push_back(
          {.partition = &partition, .from = span.begin, .end = span.end, .visit = subtract, .on_error = discard});
    }
  }
  TRY_DO(access_.complete_scans(std::move(scans), "measuring the size"));
  return access_.visit_each(cuts.size(), [&](std::size_t index) {
    const auto& [partition, cut] = cuts[index];
    if (!cut.dead_bytes || !access_.exists(*partition)) return;
    access_.store().measured(partition->id, cut);
    access_.refresh(*partition);
  });
}

Result<void> Retention::mark_ages(Survey& survey, std::int64_t now_ms) {
  std::vector<SurveyedPartition*> marked;
  for (SurveyedPartition& partition : survey)
    if (needs_age_mark(partition, now_ms)) marked.push_back(&partition);
  if (marked.empty()) return protocol::ok();
  TRY_DO(access_.sync());  // a mark must not cover offsets that a crash could assign again
  return access_.change_each(marked.size(), [&](std::size_t index) -> Result<LogPosition> {
    SurveyedPartition& partition = *marked[index];
    if (!access_.exists(partition)) return LogPosition{0};
    partition.entry.age_mark = {partition.high_watermark, now_ms};
    return access_.store().commit(partition.id, partition.entry, std::nullopt);
  });
}

/// The search for one partition's new log start. The cut is valid at every point, also after an error.
struct Retention::Search {
  SurveyedPartition& partition;
  Expiry expiry;
  Cut cut;
};

std::optional<StoreAccess::JointScan> Retention::begin_search(Search& search) {
  const SurveyedPartition& partition = search.partition;
  auto span = partition.spans.begin();
  for (; span != partition.spans.end() && search.expiry.take_span(*span); ++span)
    search.cut = {span->end, span->dead_bytes.value_or(0) + span->bytes};
  if (span == partition.spans.end() || allowance_bytes_ <= 0) return std::nullopt;

  FirstBatch& first = first_batches_[partition.id];
  const bool is_known =
      first.batch.bytes > 0 && first.start == search.cut.offset && first.generation == partition.entry.generation;
  if (is_known && !search.expiry.is_due(first.batch)) return std::nullopt;

  auto take = [this, &search, &first, span,
               tracker = CutTracker(partition.spans, span->begin)](const protocol::RecordBatch& batch) mutable {
    first = {search.cut.offset, search.partition.entry.generation, span_of(batch)};
    allowance_bytes_ -= first.batch.bytes;
    // The span as a whole is not due, so its size may be an upper bound for its last batch too.
    if (first.batch.end >= span->end && !span->dead_bytes) return ScanStep::kStop;
    if (!search.expiry.take_batch(first.batch)) return ScanStep::kStop;
    tracker.pass(batch);
    search.cut = tracker.cut();
    return continue_if(allowance_bytes_ > 0);
  };
  return StoreAccess::JointScan{&partition, span->begin, std::min(span->end, search.expiry.end()), take};
}

Result<void> Retention::expire(Survey& survey, std::int64_t now_ms) {
  if (first_batches_.size() > 2 * survey.size()) first_batches_.clear();  // mostly of removed partitions
  std::deque<Search> searches;
  std::vector<StoreAccess::JointScan> scans;
  for (std::size_t count = 0, index = first_; count < survey.size(); ++count, ++index) {
    SurveyedPartition& partition = survey[index % survey.size()];
    if (partition.policy.retention_ms < 0 && partition.policy.retention_bytes < 0) continue;
    if (!partition.applies_retention) continue;
    searches.push_back({partition, Expiry(partition, now_ms), {.offset = partition.entry.start}});
    if (allowance_bytes_ > 0) first_ = (index + 1) % survey.size();
    if (auto scan = begin_search(searches.back())) scans.push_back(*std::move(scan));
    if (scans.size() == kJointSearchesMax) TRY_DO(access_.complete_scans(std::exchange(scans, {}), "retention"));
  }
  TRY_DO(access_.complete_scans(std::move(scans), "retention"));

  std::vector<std::pair<SurveyedPartition*, Cut>> cuts;
  for (const Search& search : searches)
    if (search.cut.offset > search.partition.entry.start) cuts.emplace_back(&search.partition, search.cut);
  if (cuts.empty()) return protocol::ok();

  const auto trim = [&](std::size_t index) -> Result<LogPosition> {
    SurveyedPartition& partition = *cuts[index].first;
    if (!access_.is_current(partition) || !access_.host().may_expire(partition.entry.key, cuts[index].second.offset))
      return LogPosition{0};
    access_.refresh(partition);
    const std::int64_t before_bytes = partition.live_bytes();
    access_.host().keep_producers(partition.entry.key, cuts[index].second.offset);
    TRY(const LogPosition position, access_.store().expire(partition.id, cuts[index].second));
    access_.refresh(partition);
    access_.counters().expired_bytes += before_bytes - partition.live_bytes();
    return position;
  };
  TRY_DO(access_.change_each(cuts.size(), trim));
  TRY_DO(access_.sync());
  return access_.visit_each(cuts.size(),
                            [&](std::size_t index) { access_.host().start_moved(cuts[index].first->entry.key); });
}

bool Retention::would_expire(const SurveyedPartition& partition, std::int64_t now_ms) {
  if (partition.spans.empty()) return false;
  bool is_due = false;
  const auto judge = [&](const protocol::RecordBatch& batch) {
    is_due = Expiry(partition, now_ms).is_due(span_of(batch));
    return ScanStep::kStop;
  };
  return access_.scan(partition, partition.entry.start, partition.stable_end, judge).has_error() || is_due;
}

}  // namespace braid::storage
