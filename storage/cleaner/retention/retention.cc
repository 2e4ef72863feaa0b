#include "storage/cleaner/retention/retention.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "storage/cleaner/retention/expiry.h"
#include "storage/relocation/span_index.h"

namespace braid::storage {
namespace {

/// Partitions that hold their indexes at the same time, and share their reads of the CommitLog. No other job runs
/// meanwhile.
constexpr std::size_t kJointSearchesMax = 256;

Span span_of(const protocol::RecordBatch& batch) {
  return {.begin = Offset{batch.base_offset()},
          .end = Offset{batch.next_offset()},
          .bytes = std::ssize(batch.bytes()),
          .timestamp_max = batch.max_timestamp()};
}

bool may_exceed_size_limit(const SurveyedPartition& partition) {
  const std::int64_t limit = partition.policy.retention.bytes;
  return partition.applies_retention && limit >= 0 && partition.live_bytes() > limit;
}

bool needs_age_mark(const SurveyedPartition& partition, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  const RelocationEntry& entry = partition.entry;
  if (policy.retention.ms < 0 && policy.relocate_after_ms < 0 && !policy.compacts) return false;
  // A mark stays until the records that it covers have been dealt with.
  const Offset done = policy.retention.ms >= 0 ? entry.start
                      : policy.compacts        ? std::max(entry.start, entry.compaction.clean_end)
                                               : entry.boundary;
  if (entry.age_mark.end > done && entry.age_mark.time_ms <= now_ms) return false;
  return partition.has_unusable_timestamps(done, now_ms);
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
  Terms terms;
  Expiry expiry;
  const Span* span = nullptr;  // in which it continues
  std::unique_ptr<SpanIndex> index = {};
  double lateness = 0;  // of its next batch, in steps
};

Result<void> Retention::run_round(const CleanerRound& round) {
  if (round.checks.retention || round.checks.compaction)
    TRY_DO(access_.contain(mark_ages(round.survey, round.latest_ms), activity()));
  return round.checks.retention ? check(round) : protocol::ok();
}

void Retention::clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) {
  earlier_ms_.reset();
  waiting_.clear();
}

Result<void> Retention::measure(Survey& survey, std::int64_t now_ms, std::int64_t uptime_ms) {
  const std::int64_t elapsed_ms = uptime_ms - std::exchange(measured_at_ms_, uptime_ms);
  allowance_bytes_ = std::min(allowance_bytes_ + elapsed_ms * kMeasuringBytesPerMs, kMeasuringBytesMax);
  if (!earlier_ms_) note_ends(survey, now_ms);
  std::deque<Measurement> measurements;
  std::vector<StoreAccess::JointScan> scans;
  std::vector<std::pair<SurveyedPartition*, const Span*>> unmeasured;
  for (SurveyedPartition& partition : survey)
    for (const Span& span : partition.spans)
      if (!span.dead_bytes) unmeasured.emplace_back(&partition, &span);
  // The largest come first, so their space does not wait for thousands of small partitions.
  std::ranges::stable_sort(unmeasured, std::greater{}, [](const auto& each) { return each.second->bytes; });
  for (const auto& [partition, span] : unmeasured) {
    if (allowance_bytes_ <= 0 && !may_exceed_size_limit(*partition)) continue;
    TRY_DO(measure_span(measurements.emplace_back(Measurement{*partition, *span, {.offset = span->begin}}), scans));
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

Result<void> Retention::check(const CleanerRound& round) {
  first_batches_.limit_to(round.survey.size());
  waiting_.clear();
  Checked checked;
  for (SurveyedPartition& partition : round.survey) {
    if (!partition.applies_retention || !partition.policy.retention.deletes()) continue;
    const auto earlier = earlier_ends_.find(partition.id);
    checked.push_back({&partition,
                       {.step = step_at_check(partition, round.seen, round.plan),
                        .earlier_end = earlier != earlier_ends_.end() ? earlier->second : partition.entry.start,
                        .earlier_ms = earlier_ms_.value_or(0)}});
  }
  access_.begin_step();
  const Result<void> deleted = expire(std::move(checked), round.now_ms);
  note_ends(round.survey, round.now_ms);
  return deleted;
}

Result<void> Retention::step(std::int64_t now_ms) {
  const auto end = std::next(waiting_.begin(), std::min<std::ptrdiff_t>(std::ssize(waiting_), kJointSearchesMax));
  std::vector<std::pair<SurveyedPartition, Terms>> tasks(std::move_iterator(waiting_.begin()), std::move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  Checked checked;
  TRY_DO(access_.visit_each(tasks.size(), [&](std::size_t index) {
    auto& [partition, terms] = tasks[index];
    if (!access_.is_current(partition)) return;
    access_.refresh(partition);
    checked.emplace_back(&partition, terms);
  }));
  return expire(std::move(checked), now_ms);
}

Result<void> Retention::expire(Checked checked, std::int64_t now_ms) {
  Result<Checked> unfinished = std::move(checked);
  while (unfinished.has_value() && !unfinished->empty()) unfinished = expire_once(*unfinished, now_ms);
  for (const DeletionLog::Line& line : log_.take_lines(now_ms))
    access_.host().report(line.is_warning ? CleanerHost::Severity::kWarning : CleanerHost::Severity::kInfo, line.text);
  return unfinished.has_value() ? protocol::ok() : unfinished.error();
}

Result<Retention::Checked> Retention::expire_once(const Checked& checked, std::int64_t now_ms) {
  std::deque<Search> searches;
  for (const auto& [partition, terms] : checked)
    searches.push_back(
        {*partition, terms, Expiry(*partition, now_ms, terms.step, terms.earlier_end, terms.earlier_ms)});
  TRY(const std::vector<Search*> due, find_due(searches));
  auto next = due.begin();
  while (next != due.end() && (next == due.begin() || !access_.step_is_over())) {
    const auto end = std::next(next, std::min<std::ptrdiff_t>(due.end() - next, kJointSearchesMax));
    for (std::vector<Search*> active(std::exchange(next, end), end); !active.empty();) {
      TRY(active, advance(active));
    }
  }
  for (Search& search : searches)
    if (search.expiry.cut().offset > search.partition.entry.start) search.terms.step = {};  // the step has begun
  std::vector<const Search*> at_merged_span;
  for (const Search& search : searches) {
    const std::vector<Span>& spans = search.partition.spans;
    const Offset cut = search.expiry.cut().offset;
    const auto later = std::ranges::upper_bound(spans, cut, {}, &Span::end);
    if (cut > search.partition.entry.start && later != spans.end() && later->files > 1 && search.span == nullptr)
      at_merged_span.push_back(&search);
  }
  for (; next != due.end(); ++next) waiting_.emplace_back((*next)->partition, (*next)->terms);
  TRY_DO(delete_records(searches));
  Checked unfinished;
  for (const Search* const search : at_merged_span)
    if (search->partition.entry.start >= search->expiry.cut().offset)
      unfinished.emplace_back(&search->partition, search->terms);
  return unfinished;
}

Result<std::vector<Retention::Search*>> Retention::find_due(std::deque<Search>& searches) {
  const auto first_of = [this](const Search& search) {
    return first_batches_.find(search.partition, search.expiry.cut().offset);
  };
  std::vector<Search*> unknown;
  for (Search& search : searches) {
    search.span = search.expiry.take_spans();
    if (search.span != nullptr && first_of(search) == nullptr) unknown.push_back(&search);
  }
  TRY_DO(access_.visit_each(unknown.size(), [&](std::size_t index) {
    const Search& search = *unknown[index];
    if (access_.exists(search.partition))
      first_batches_.recall(access_.store().layout(), search.partition, search.expiry.cut().offset, *search.span);
  }));
  std::vector<Search*> due;
  for (Search& search : searches) {
    const Span* const first = first_of(search);
    if (first != nullptr && !search.expiry.is_due(*first)) search.span = nullptr;
    if (search.span == nullptr) continue;
    // An unknown batch may have been due since the start.
    const std::int64_t late_ms = first != nullptr ? search.expiry.late_ms(*first) : measured_at_ms_;
    search.lateness = static_cast<double>(late_ms) / static_cast<double>(search.partition.step().ms + 1);
    due.push_back(&search);
  }
  std::ranges::stable_sort(due, std::greater(), &Search::lateness);
  return due;
}

Result<std::vector<Retention::Search*>> Retention::advance(const std::vector<Search*>& searches) {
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
    search->span = search->expiry.take_spans();
    if (search->span != nullptr) continuing.push_back(search);
  }
  return continuing;
}

bool Retention::offer(Search& search, const Span& batch) {
  if (search.expiry.take_batch(batch)) return true;
  first_batches_.note(search.partition, search.expiry.cut().offset, batch);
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
  const auto open = [&] {
    if (access_.exists(partition)) first_batches_.recall(access_.store().layout(), partition, first.begin, first);
    index = access_.open_index(partition, first);
  };
  if (access_.host().on_lane(open).has_error() || index == nullptr) return true;
  const Span* const known = first_batches_.find(partition, first.begin);
  if (known != nullptr && !Expiry(partition, now_ms).is_due(*known)) return false;
  bool is_due = false;
  const auto judge = [&](const Span& batch) {
    is_due = Expiry(partition, now_ms).is_due(batch);
    return false;
  };
  return index->walk(first.begin, judge).has_error() || is_due;
}

}  // namespace braid::storage
