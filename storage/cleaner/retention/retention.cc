#include "storage/cleaner/retention/retention.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "storage/cleaner/retention/expiry.h"
#include "storage/relocation/span_index.h"

namespace braid::storage {
namespace {

/// Partitions that hold their indexes at the same time, and share their reads of the CommitLog.
constexpr std::size_t kJointSearchesMax = 1024;

Span span_of(const protocol::RecordBatch& batch) {
  return {.begin = Offset{batch.base_offset()},
          .end = Offset{batch.next_offset()},
          .bytes = std::ssize(batch.bytes()),
          .timestamp_max = batch.max_timestamp()};
}

bool may_exceed_size_limit(const SurveyedPartition& partition) {
  const std::int64_t limit = partition.policy.retention_bytes;
  return partition.applies_retention && limit >= 0 && partition.live_bytes() > limit;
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

/// With many partitions, a span goes whole, as a segment does in Kafka. A search would take several reads for each.
bool waits_for_whole_span(const SurveyedPartition& partition, const Span& span, const CleanerRound& round) {
  if (round.survey.size() <= kManyPartitions || !span.log_file || span.bytes >= kSearchedSpanBytesMin) return false;
  const CleaningPolicy& policy = partition.policy;
  if (policy.retention_ms < 0) return true;
  const auto file = std::ranges::lower_bound(round.files, *span.log_file, {}, &SharedFile::position);
  const bool is_listed = file != round.files.end() && file->position == span.log_file;
  if (!is_listed || (file->active && file->created_ms == 0)) return true;  // a later check knows its age
  return round.now_ms <
         later_by(later_by(file->created_ms, policy.retention_ms), whole_span_wait_ms(policy.segment_ms));
}

}  // namespace

struct Retention::Measurement {
  SurveyedPartition& partition;
  Span span;
  Cut cut = {};
};

/// The search for one partition's new log start.
struct Retention::Search {
  SurveyedPartition& partition;
  Expiry expiry;
  const Span* span = nullptr;  // in which it continues
  std::unique_ptr<SpanIndex> index = {};

  /// Takes the spans that have expired whole, and sets `span` if the next one must be searched.
  void take_spans(const CleanerRound& round) {
    span = expiry.take_spans();
    if (span != nullptr && waits_for_whole_span(partition, *span, round)) span = nullptr;
  }
};

Result<void> Retention::run_round(const CleanerRound& round) {
  if (round.checks.retention || round.checks.compaction)
    TRY_DO(access_.contain(mark_ages(round.survey, round.latest_ms), activity()));
  return round.checks.retention ? expire(round) : protocol::ok();
}

Result<void> Retention::measure(Survey& survey, std::int64_t now_ms, std::int64_t uptime_ms) {
  const std::int64_t elapsed_ms = uptime_ms - std::exchange(measured_at_ms_, uptime_ms);
  allowance_bytes_ = std::min(allowance_bytes_ + elapsed_ms * kMeasuringBytesPerMs, kMeasuringBytesMax);
  if (!earlier_ms_) note_ends(survey, now_ms);
  std::deque<Measurement> measurements;
  std::vector<StoreAccess::JointScan> scans;
  for (SurveyedPartition& partition : survey) {
    for (const Span& span : partition.spans) {
      if (span.dead_bytes || (allowance_bytes_ <= 0 && !may_exceed_size_limit(partition))) continue;
      TRY_DO(measure_span(measurements.emplace_back(Measurement{partition, span, {.offset = span.begin}}), scans));
    }
  }
  TRY_DO(access_.complete_scans(std::move(scans), "measuring the size"));
  return access_.visit_each(measurements.size(), [&](std::size_t index) {
    const Measurement& each = measurements[index];
    if (!each.cut.dead_bytes || !access_.exists(each.partition)) return;
    access_.store().measured(each.partition.id, each.cut);
    access_.refresh(each.partition);
  });
}

Result<void> Retention::measure_span(Measurement& measurement, std::vector<StoreAccess::JointScan>& scans) {
  const Span& span = measurement.span;
  Cut& cut = measurement.cut;
  std::unique_ptr<SpanIndex> index;
  TRY_DO(access_.host().on_lane([&] { index = access_.open_index(measurement.partition, span); }));
  if (index == nullptr) return protocol::ok();
  // Half of the allowance is kept for the cheaper way, so that all partitions get their turn soon.
  const Result<SpanIndex::Size> size = index->measure(
      2 * allowance_bytes_ > kMeasuringBytesMax ? SpanIndex::Precision::kExact : SpanIndex::Precision::kLowerBound);
  if (size.has_value()) {
    allowance_bytes_ -= size->read_bytes;
    cut.dead_bytes = std::clamp<std::int64_t>(span.bytes - size->live_bytes, 0, span.bytes);
  } else if (allowance_bytes_ > 0) {
    // A lost segment fails in every round, and must not use up the allowance of the partitions after it.
    const auto stop = [](const protocol::RecordBatch& /*batch*/) { return ScanStep::kStop; };
    if (const Result<void> probed = access_.scan(measurement.partition, span.begin, span.end, stop); probed.has_error())
      return access_.contain(probed, "measuring the size", measurement.partition);
    allowance_bytes_ -= span.bytes;
    cut.dead_bytes = span.bytes;
    const auto subtract = [&cut](const protocol::RecordBatch& batch) {
      *cut.dead_bytes -= std::ssize(batch.bytes());
      return ScanStep::kContinue;
    };
    const auto discard = [&cut](const boost::system::error_code& /*error*/) { cut.dead_bytes.reset(); };
    scans.push_back({&measurement.partition, span.begin, span.end, subtract, 0, discard});
  }
  return protocol::ok();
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

Result<void> Retention::expire(const CleanerRound& round) {
  Survey& survey = round.survey;
  if (first_batches_.size() > 2 * survey.size()) first_batches_.clear();  // mostly of removed partitions
  std::vector<SurveyedPartition*> unfinished;
  for (SurveyedPartition& partition : survey)
    if (partition.applies_retention && (partition.policy.retention_ms >= 0 || partition.policy.retention_bytes >= 0))
      unfinished.push_back(&partition);
  Result<void> deleted = expire_once(unfinished, round, false);
  while (deleted.has_value() && !unfinished.empty()) deleted = expire_once(unfinished, round, true);
  note_ends(survey, round.now_ms);
  for (const DeletionLog::Line& line : log_.take_lines(round.now_ms))
    access_.host().report(line.is_warning ? CleanerHost::Severity::kWarning : CleanerHost::Severity::kInfo, line.text);
  return deleted;
}

Result<void> Retention::expire_once(std::vector<SurveyedPartition*>& unfinished, const CleanerRound& round,
                                    bool continues_step) {
  std::deque<Search> searches;
  for (SurveyedPartition* const each : std::exchange(unfinished, {})) {
    SurveyedPartition& partition = *each;
    const auto earlier = earlier_ends_.find(partition.id);
    const Offset earlier_end = earlier != earlier_ends_.end() ? earlier->second : partition.entry.start;
    const RetentionStep step = continues_step ? RetentionStep{} : step_at_check(partition, round.seen, round.plan);
    searches.push_back({partition, Expiry(partition, round.now_ms, step, earlier_end, earlier_ms_.value_or(0))});
  }
  for (auto next = searches.begin(); next != searches.end();) {
    std::vector<Search*> active;
    for (; next != searches.end() && active.size() < kJointSearchesMax; ++next) {
      next->take_spans(round);
      const Span* const first = find_first_batch(*next);
      if (next->span != nullptr && (first == nullptr || next->expiry.is_due(*first))) active.push_back(&*next);
    }
    while (!active.empty()) {
      TRY(active, advance(active, round));
    }
  }
  std::vector<const Search*> at_merged_span;
  for (const Search& search : searches) {
    const std::vector<Span>& spans = search.partition.spans;
    const Offset cut = search.expiry.cut().offset;
    const auto next = std::ranges::upper_bound(spans, cut, {}, &Span::end);
    if (cut > search.partition.entry.start && next != spans.end() && next->files > 1) at_merged_span.push_back(&search);
  }
  TRY_DO(delete_records(searches));
  for (const Search* const search : at_merged_span)
    if (search->partition.entry.start >= search->expiry.cut().offset) unfinished.push_back(&search->partition);
  return protocol::ok();
}

Result<std::vector<Retention::Search*>> Retention::advance(const std::vector<Search*>& searches,
                                                           const CleanerRound& round) {
  TRY_DO(access_.visit_each(searches.size(), [&](std::size_t index) {
    searches[index]->index = access_.open_index(searches[index]->partition, *searches[index]->span);
  }));
  std::vector<StoreAccess::JointScan> scans;
  for (Search* const search : searches) {
    if (search->index == nullptr) continue;
    TRY_DO(access_.host().pause(0));  // does not delay a shutdown
    // After an error, the scan reports the damage, or starts the repair of the index.
    const Result<Work> work = search_index(*search);
    search->index = nullptr;
    if (work.has_value() && *work == Work::kDone) continue;
    const auto take = [this, search](const protocol::RecordBatch& batch) {
      return continue_if(offer(*search, span_of(batch)));
    };
    scans.push_back({&search->partition, std::max(search->span->begin, search->expiry.cut().offset),
                     std::min(search->span->end, search->expiry.end()), take});
  }
  TRY_DO(access_.complete_scans(std::move(scans), "retention"));

  std::vector<Search*> continuing;
  for (Search* const search : searches) {
    search->take_spans(round);
    if (search->span != nullptr) continuing.push_back(search);
  }
  return continuing;
}

const Span* Retention::find_first_batch(const Search& search) const {
  const auto found = first_batches_.find(search.partition.id);
  if (found == first_batches_.end()) return nullptr;
  const FirstBatch& first = found->second;
  const bool is_current = first.start == search.expiry.cut().offset &&
                          first.generation == search.partition.entry.generation &&
                          first.truncations == search.partition.truncations;
  return is_current ? &first.batch : nullptr;
}

bool Retention::offer(Search& search, const Span& batch) {
  if (search.expiry.take_batch(batch)) return true;
  const SurveyedPartition& partition = search.partition;
  first_batches_[partition.id] = {search.expiry.cut().offset, partition.entry.generation, partition.truncations, batch};
  return false;
}

// The index leads to within a few batches of the cut, and their headers decide.
Result<Work> Retention::search_index(Search& search) {
  Expiry& expiry = search.expiry;
  SpanIndex& index = *search.index;
  const Offset end = std::min(search.span->end, expiry.end());
  const auto from = [&] { return std::max(search.span->begin, expiry.cut().offset); };
  bool is_first_due = false;
  TRY_DO(index.walk(from(), [&](const Span& batch) {
    is_first_due = offer(search, batch);
    return false;
  }));
  if (!is_first_due) return Work::kDone;
  if (const std::optional<std::int64_t> timestamp = expiry.timestamp_min(); timestamp && from() < end) {
    TRY(const Span older, index.find_older(from(), end, *timestamp));
    expiry.take_older(older);
  }
  if (expiry.excess_bytes() > 0 && from() < end) {
    TRY(const Span excess, index.find_within(from(), end, expiry.excess_bytes()));
    expiry.take_excess(excess);
  }
  if (from() >= end) return Work::kDone;
  if (index.is_scattered()) return Work::kRemains;
  TRY_DO(index.walk(from(), [&](const Span& batch) { return offer(search, batch); }));
  return Work::kDone;
}

Result<void> Retention::delete_records(std::deque<Search>& searches) {
  std::vector<Search*> cuts;
  for (Search& search : searches)
    if (search.expiry.cut().offset > search.partition.entry.start) cuts.push_back(&search);
  if (cuts.empty()) return protocol::ok();

  const auto trim = [&](std::size_t index) -> Result<LogPosition> {
    SurveyedPartition& partition = cuts[index]->partition;
    const Cut& cut = cuts[index]->expiry.cut();
    if (!access_.is_current(partition) || !access_.host().may_expire(partition.entry.key, cut.offset))
      return LogPosition{0};
    access_.refresh(partition);
    const Offset before = partition.entry.start;
    const std::int64_t before_bytes = partition.live_bytes();
    access_.host().keep_producers(partition.entry.key, cut.offset);
    TRY(const LogPosition position, access_.store().expire(partition.id, cut));
    access_.refresh(partition);
    const std::int64_t bytes = before_bytes - partition.live_bytes();
    access_.counters().expired_bytes += bytes;
    if (partition.entry.start > before) log_.note(partition, before, bytes, cuts[index]->expiry.reasons());
    return position;
  };
  TRY_DO(access_.change_each(cuts.size(), trim));
  TRY_DO(access_.sync());
  return access_.visit_each(cuts.size(),
                            [&](std::size_t index) { access_.host().start_moved(cuts[index]->partition.entry.key); });
}

void Retention::note_ends(const Survey& survey, std::int64_t now_ms) {
  earlier_ms_ = now_ms;
  earlier_ends_.clear();
  for (const SurveyedPartition& partition : survey)
    if (!partition.spans.empty()) earlier_ends_[partition.id] = partition.spans.back().end;
}

bool Retention::would_expire(const SurveyedPartition& partition, std::int64_t now_ms) {
  if (partition.spans.empty()) return false;
  const Span& first = partition.spans.front();
  std::unique_ptr<SpanIndex> index;
  if (access_.host().on_lane([&] { index = access_.open_index(partition, first); }).has_error() || index == nullptr)
    return true;
  bool is_due = false;
  const auto judge = [&](const Span& batch) {
    is_due = Expiry(partition, now_ms).is_due(batch);
    return false;
  };
  return index->walk(first.begin, judge).has_error() || is_due;
}

}  // namespace braid::storage
