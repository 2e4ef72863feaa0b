#include "broker/schedule/waiting_records.h"

#include <algorithm>
#include <chrono>

#include "broker/partition/epoch_end.h"
#include "broker/schedule/due_time.h"

namespace braid::broker {
namespace {

storage::PartitionView epochs_view_of(const ScheduleFacts& facts) {
  storage::PartitionView view;
  view.start = storage::Offset{facts.log_start};
  view.end = storage::Offset{facts.log_end};
  view.epochs = facts.epochs;
  return view;
}

EpochedEnd epoched_end(const ScheduleFacts& facts, std::int64_t end) {
  return {end, epoch_at(epochs_view_of(facts), storage::Offset{end - 1}).value};
}

std::pair<std::int64_t, std::int64_t> aborted_order(const storage::AbortedTransaction& transaction) {
  return {transaction.producer_id, transaction.marker.value};
}

/// `aborted` must be sorted by aborted_order().
bool is_aborted_batch(const protocol::RecordBatch& batch, const std::vector<storage::AbortedTransaction>& aborted) {
  if (!batch.transactional()) return false;
  const auto next =
      std::ranges::lower_bound(aborted, std::pair(batch.producer_id(), batch.base_offset()), {}, aborted_order);
  return next != aborted.end() && next->producer_id == batch.producer_id() && next->first.value <= batch.base_offset();
}

}  // namespace

EpochedEnd remaining_end(const ScheduleFacts& facts, const EpochedEnd& stored) {
  const std::int32_t epoch = std::clamp(stored.epoch, 0, std::max(0, facts.leader_epoch));
  const std::int64_t end = find_epoch_end(epochs_view_of(facts), facts.leader_epoch, epoch).end_offset;
  return stored.end <= end ? stored : epoched_end(facts, std::max<std::int64_t>(0, end));
}

EpochedEnd WaitingRecords::scanned() const { return epoched_end(facts_, scanned_end_); }

void WaitingRecords::open() {
  scanned_end_ = index_.open(progress_, [this](const EpochedEnd& end) {
    return end.end <= facts_.stable_end && remaining_end(facts_, end) == end;
  });
  loading_end_ = facts_.stable_end;
  unsaved_bytes_ = 0;
  swept_start_ = 0;
  sweep_at_.reset();
  unstable_ = UnstableRecords();
  forget_stable_records();
}

std::size_t WaitingRecords::memory_entries() const {
  return index_.memory_entries() + index_.tombstone_count() + unstable_.timer_count() + unstable_.tombstone_count();
}

// -- scanning

std::size_t WaitingRecords::tombstones_max() const {
  constexpr std::size_t kSweptTimersPerTombstone = 64;
  return std::max(facts_.memory_timers_max, index_.size() / kSweptTimersPerTombstone);
}

/// Memory fills up while a sweep is slower than the tombstones arrive, or while the index cannot be written.
bool WaitingRecords::is_full() const {
  constexpr std::size_t kUnspilledTimersMin = 4096;
  return index_.tombstone_count() >= 2 * tombstones_max() ||
         (index_.can_spill() && index_.memory_entries() >= std::max(2 * facts_.memory_timers_max, kUnspilledTimersMin));
}

bool WaitingRecords::has_read(std::int64_t end) const {
  return scanned_end_ >= std::min(end, facts_.stable_end) && unstable_.end() >= end;
}

bool WaitingRecords::can_read() const { return scanned_end_ < facts_.stable_end ? !is_full() : !is_unstable_full(); }

std::optional<ScheduleRead> WaitingRecords::next_read(std::int64_t end) {
  if (const std::int64_t deleted = facts_.log_start - scanned_end_; deleted > 0) {
    events_.drop(ScheduleFate::kDeleted, deleted,
                 "the offsets " + std::to_string(scanned_end_) + " to " + std::to_string(facts_.log_start - 1) +
                     " were deleted; records that were waiting there are not delivered");
    scanned_end_ = facts_.log_start;
    forget_stable_records();
    read_retry_.succeeded();
  }
  if (has_read(end) || facts_.steady < read_retry_.at() || !can_read()) return std::nullopt;
  is_reading_unstable_ = scanned_end_ >= facts_.stable_end;
  const std::int64_t begin = is_reading_unstable_ ? unstable_.end() : scanned_end_;
  const std::int64_t limit = is_reading_unstable_ ? end : std::min(end, facts_.stable_end);
  ScheduleRead read{.lists_aborted = !is_reading_unstable_};
  read.ranges.push_back({begin, std::min(limit, begin + kScheduleScanOffsetsMax)});
  return read;
}

void WaitingRecords::forget_stable_records() {
  if (unstable_.forget_below(scanned_end_)) unstable_since_ = facts_.steady;
}

void WaitingRecords::take_unstable_batches(const ScheduleBatches& read, ScheduleTools& tools) {
  if (unstable_.end() == scanned_end_) unstable_since_ = facts_.steady;
  if (read.batches.empty()) {
    if (read_retry_.read_failed(facts_.steady, read.error)) unstable_.skip();  // it is reported once it is stable
    return;
  }
  read_retry_.succeeded();
  for (const protocol::ByteView bytes : read.batches)
    unstable_.add(protocol::RecordBatch(bytes), settings_, facts_.unstable_entries_max, tools.scanner);
  if (unstable_.take_new_tombstones()) has_unswept_unstable_ = true;
}

void WaitingRecords::take_batches(ScheduleBatches& read, ScheduleTools& tools) {
  if (is_reading_unstable_) return take_unstable_batches(read, tools);
  if (read.batches.empty()) {
    if (!read_retry_.read_failed(facts_.steady, read.error)) return;
    events_.drop(ScheduleFate::kUnreadable, 1, "skipped the corrupt offset " + std::to_string(scanned_end_));
    if (++scanned_end_ >= facts_.stable_end) read_retry_.succeeded();
    return forget_stable_records();
  }
  read_retry_.succeeded();
  std::ranges::sort(read.aborted, {}, aborted_order);
  for (const protocol::ByteView bytes : read.batches) {
    const protocol::RecordBatch batch(bytes);
    if (!batch.control() && !is_aborted_batch(batch, read.aborted)) scan(batch, tools);
    scanned_end_ = std::max(scanned_end_, batch.next_offset());
    unsaved_bytes_ += bytes.size();
  }
  forget_stable_records();
}

void WaitingRecords::scan(const protocol::RecordBatch& batch, ScheduleTools& tools) {
  const auto add = [this](const protocol::Record& record, protocol::ByteView encoded) {
    if (record.offset < scanned_end_) return true;
    scanned_end_ = record.offset + 1;
    if (is_cancellation(record, settings_)) {
      const RecordKeyHash key = RecordKeyHash::of(*record.key);
      const bool is_accounted_for =
          record.offset < facts_.first_unseen || unstable_.tombstones().is_matched(key, record.offset);
      index_.cancel(key, record.offset, is_accounted_for);
    } else if (const std::optional<TimerEntry> timer = timer_of(record, encoded, settings_)) {
      if (progress_.covers(timer->key)) return true;
      if (unstable_.tombstones().match(*timer)) {
        events_.count(ScheduleFate::kCancelled, 1);
      } else {
        index_.add(*timer);
      }
    } else {
      events_.drop(ScheduleFate::kUnreadable, 1,
                   "dropped the record at offset " + std::to_string(record.offset) + ", which has no due time");
    }
    return true;
  };
  if (const auto iterated = tools.scanner.for_each(batch, add); iterated.has_error())
    events_.drop(ScheduleFate::kUnreadable, batch.next_offset() - scanned_end_,
                 "skipped the offsets " + std::to_string(scanned_end_) + " to " + std::to_string(batch.last_offset()) +
                     ": " + iterated.error().message());
}

// -- maintenance

bool WaitingRecords::wants_checkpoint() const {
  return index_.wants_checkpoint(facts_.memory_timers_max) ||
         (index_.can_spill() && unsaved_bytes_ >= kScheduleCheckpointBytes);
}

/// A sweep reads the whole index, so it waits about a hundred times as long as it will take.
void WaitingRecords::schedule_sweep() {
  const bool has_deleted = facts_.log_start > std::max(swept_start_, progress_.floor);
  if (index_.is_sweeping() || (index_.tombstone_count() == 0 && !has_deleted && !has_unswept_unstable_)) {
    sweep_at_.reset();  // the reason for a planned sweep can end before it is due
    return;
  }
  constexpr std::chrono::microseconds kWaitPerTimer{10};
  if (!sweep_at_) sweep_at_ = facts_.steady + kWaitPerTimer * static_cast<std::int64_t>(index_.size());
  if (facts_.steady < *sweep_at_ && index_.tombstone_count() < tombstones_max()) return;
  sweep_at_.reset();
  swept_start_ = facts_.log_start;
  has_unswept_unstable_ = false;
  index_.begin_sweep(scanned_end_);
}

void WaitingRecords::maintain() {
  constexpr std::int64_t kBlockKeptMs = 1000;
  index_.release_blocks(facts_.now.milliseconds + kBlockKeptMs);
  schedule_sweep();
  if (facts_.steady < index_retry_.at()) return;
  protocol::Result<void> done = protocol::ok();
  if (index_.is_damaged()) {  // a query has found that out
    done = make_error_code(storage::StorageErrc::corrupt);
  } else if (index_.is_sweeping()) {
    done = index_.continue_sweep(filter());
  }
  if (!index_.is_damaged() && wants_checkpoint()) {
    const protocol::Result<void> saved = index_.checkpoint(scanned(), filter());
    if (saved.has_value()) unsaved_bytes_ = 0;
    if (done.has_value()) done = saved;
  }
  handle_index_result(done.error());
  if (done.has_value()) index_retry_.succeeded();
  schedule_sweep();
}

void WaitingRecords::handle_index_result(const boost::system::error_code& error) {
  const TimerIndex::Dropped dropped = index_.take_dropped();
  events_.count(ScheduleFate::kCancelled, dropped.cancelled);
  events_.unmatched_tombstones += dropped.unmatched_tombstones;
  if (dropped.deleted > 0)
    events_.drop(ScheduleFate::kDeleted, static_cast<std::int64_t>(dropped.deleted),
                 std::to_string(dropped.deleted) + " waiting records below offset " + std::to_string(facts_.log_start) +
                     " were deleted");
  if (!error) return;
  index_retry_.failed(facts_.steady, "cannot maintain the timer index: " + error.message());
  if (!index_.is_damaged()) return;
  events_.warnings.push_back("rebuilding the timer index, which cannot be read: " + error.message());
  index_.clear();
  scanned_end_ = progress_.floor;
  loading_end_ = facts_.stable_end;
  unsaved_bytes_ = 0;
  sweep_at_.reset();
  unstable_ = UnstableRecords();
  forget_stable_records();
}

std::optional<protocol::Instant> WaitingRecords::next_work() const {
  protocol::Instant next = sweep_at_.value_or(protocol::Instant::max());
  if (index_.is_sweeping() || index_.is_damaged() || wants_checkpoint()) next = std::min(next, index_retry_.at());
  if (!has_read(facts_.high_watermark) && can_read()) next = std::min(next, read_retry_.at());
  if (const auto blocked = blocked_at(); blocked && *blocked > facts_.steady) next = std::min(next, *blocked);
  return next == protocol::Instant::max() ? std::nullopt : std::optional(next);
}

std::vector<TimerEntry> WaitingRecords::pop(std::int64_t due_ms_max) {
  auto popped = index_.pop(due_ms_max, kScheduleRoundRecordsMax, facts_.round_bytes_max, filter());
  handle_index_result(popped.error());
  return popped.has_value() ? *std::move(popped) : std::vector<TimerEntry>();
}

// -- reporting

/// From when an open transaction counts as a problem: it has stayed open for a while, and holds back a due record.
std::optional<protocol::Instant> WaitingRecords::blocked_at() const {
  constexpr std::int64_t kWaitMsMax = std::int64_t{24} * 60 * 60 * 1000;
  if (scanned_end_ < facts_.stable_end) return std::nullopt;
  const bool holds_all = is_unstable_full() && !has_read(facts_.high_watermark);
  const std::int64_t due_ms = std::min(unstable_.first_due_ms().value_or(INT64_MAX),
                                       holds_all ? index_.first_due_ms().value_or(INT64_MAX) : INT64_MAX);
  if (due_ms == INT64_MAX) return std::nullopt;
  const std::int64_t now_ms = facts_.now.milliseconds;
  const std::chrono::milliseconds left(std::clamp(due_ms, now_ms, now_ms + kWaitMsMax) - now_ms);
  return std::max(facts_.steady + left, unstable_since_ + kScheduleProblemAfter);
}

std::string WaitingRecords::problem(const std::optional<BlockingTransaction>& transaction) const {
  if (std::string of_read = read_retry_.problem(facts_.steady); !of_read.empty()) return of_read;
  if (is_full()) return index_retry_.problem(facts_.steady);
  if (!transaction || blocked_at().value_or(protocol::Instant::max()) > facts_.steady) return {};
  return "due records wait for the open transaction " +
         (transaction->producer_id < 0 ? "" : "of producer " + std::to_string(transaction->producer_id) + " ") +
         "at offset " + std::to_string(transaction->first_offset);
}

ScheduleStatus WaitingRecords::status() const {
  const bool is_stalled = is_unstable_full() && !has_read(facts_.high_watermark);
  ScheduleStatus status{.is_loading = scanned_end_ < loading_end_ || is_stalled || unstable_.has_omissions(),
                        .waiting = static_cast<std::int64_t>(index_.size() + unstable_.held().size()),
                        .next_due_ms = index_.first_due_ms()};
  if (const std::optional<std::int64_t> due_ms = unstable_.first_due_ms())
    status.next_due_ms = std::min(*due_ms, status.next_due_ms.value_or(INT64_MAX));
  if (scanned_end_ >= facts_.stable_end && (is_stalled || !unstable_.held().empty()))
    status.transaction = unstable_.oldest_transaction().value_or(BlockingTransaction{-1, facts_.stable_end});
  status.problem = problem(status.transaction);
  return status;
}

bool WaitingRecords::can_answer(const WaitingQuery& query) const {
  if (index_.is_damaged() || scanned_end_ < std::min(query.end, facts_.stable_end)) return false;
  return unstable_.end() >= query.end || is_unstable_full();
}

void WaitingRecords::answer(WaitingQuery& query) {
  if (!query.indexed_end) {
    query.indexed_end = scanned_end_;
    for (const TimerEntry& timer : unstable_.held()) query.offer(timer, WaitingState::kBehindTransaction);
    query.counts.is_exact = has_read(query.end) && !unstable_.has_omissions() &&
                            !(query.listed_max == 0 && query.key && unstable_.has_uncommitted(*query.key));
    query.trim();
  }
  const auto is_listed_enough = [&query] {
    const auto is_passed = [&query](const WaitingQuery::Found& found) { return found.key <= query.after; };
    return query.listed_max > 0 && query.listed.size() >= query.listed_max &&
           static_cast<std::size_t>(std::ranges::count_if(query.listed, is_passed)) >= query.listed_max;
  };
  std::size_t visited = 0;
  const auto visit = [&](const TimerEntry& timer, bool is_waiting) {
    const bool is_added =
        is_waiting && timer.key.offset < *query.indexed_end && query.offer(timer, WaitingState::kWaiting);
    query.after = timer.key;
    query.is_done = is_added && is_listed_enough();
    return !query.is_done && ++visited < kScheduleQueryTimersMax;
  };
  // After an error the index is rebuilt, and the query continues from where it is.
  const protocol::Result<void> searched = index_.for_each(DueKey(query.after), filter(), visit);
  if (searched.has_value() && visited < kScheduleQueryTimersMax) query.is_done = true;
  query.trim();
}

}  // namespace braid::broker
