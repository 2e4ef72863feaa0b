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

std::optional<ScheduleRead> WaitingRecords::next_read(std::int64_t end) {
  if (const std::int64_t deleted = facts_.log_start - scanned_end_; deleted > 0) {
    events_.drop(ScheduleFate::kDeleted, deleted,
                 "the offsets " + std::to_string(scanned_end_) + " to " + std::to_string(facts_.log_start - 1) +
                     " were deleted; records that were waiting there are not delivered");
    scanned_end_ = facts_.log_start;
    read_retry_.succeeded();
  }
  if (scanned_end_ >= end || facts_.steady < read_retry_.at() || is_full()) return std::nullopt;
  ScheduleRead read{.lists_aborted = true};
  read.ranges.push_back({scanned_end_, std::min(end, scanned_end_ + kScheduleScanOffsetsMax)});
  return read;
}

void WaitingRecords::take_batches(ScheduleBatches& read, ScheduleTools& tools) {
  if (read.batches.empty()) {
    if (!read_retry_.read_failed(facts_.steady, read.error)) return;
    events_.drop(ScheduleFate::kUnreadable, 1, "skipped the corrupt offset " + std::to_string(scanned_end_));
    if (++scanned_end_ >= facts_.stable_end) read_retry_.succeeded();
    return;
  }
  read_retry_.succeeded();
  std::ranges::sort(read.aborted, {}, aborted_order);
  for (const protocol::ByteView bytes : read.batches) {
    const protocol::RecordBatch batch(bytes);
    if (!batch.control() && !is_aborted_batch(batch, read.aborted)) scan(batch, tools);
    scanned_end_ = std::max(scanned_end_, batch.next_offset());
    unsaved_bytes_ += bytes.size();
  }
}

void WaitingRecords::scan(const protocol::RecordBatch& batch, ScheduleTools& tools) {
  const auto add = [this](const protocol::Record& record, protocol::ByteView encoded) {
    if (record.offset < scanned_end_) return true;
    scanned_end_ = record.offset + 1;
    const RecordKeyHash key = record.key ? RecordKeyHash::of(*record.key) : RecordKeyHash();
    if (!record.value && record.key) {
      index_.cancel(key, record.offset);
    } else if (const auto due_ms = record.value ? due_time_of(record, settings_) : std::nullopt) {
      const TimerEntry entry{{*due_ms, record.offset}, key, static_cast<std::uint32_t>(encoded.size())};
      if (!progress_.covers(entry.key)) index_.add(entry);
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
  if (index_.is_sweeping() || (index_.tombstone_count() == 0 && !has_deleted)) return;
  constexpr std::chrono::microseconds kWaitPerTimer{10};
  if (!sweep_at_) sweep_at_ = facts_.steady + kWaitPerTimer * static_cast<std::int64_t>(index_.size());
  if (facts_.steady < *sweep_at_ && index_.tombstone_count() < tombstones_max()) return;
  sweep_at_.reset();
  swept_start_ = facts_.log_start;
  index_.begin_sweep(scanned_end_);
}

void WaitingRecords::maintain() {
  constexpr std::int64_t kBlockKeptMs = 1000;
  index_.release_blocks(facts_.now.milliseconds + kBlockKeptMs);
  schedule_sweep();
  if (facts_.steady < index_retry_.at()) return;
  protocol::Result<void> done = protocol::ok();
  if (index_.is_sweeping()) done = index_.continue_sweep(filter());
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
}

std::optional<protocol::Instant> WaitingRecords::next_work() const {
  protocol::Instant next = sweep_at_.value_or(protocol::Instant::max());
  if (index_.is_sweeping() || wants_checkpoint()) next = std::min(next, index_retry_.at());
  if (scanned_end_ < facts_.stable_end && !is_full()) next = std::min(next, read_retry_.at());
  return next == protocol::Instant::max() ? std::nullopt : std::optional(next);
}

std::vector<TimerEntry> WaitingRecords::pop(std::int64_t due_ms_max) {
  auto popped = index_.pop(due_ms_max, kScheduleRoundRecordsMax, facts_.round_bytes_max, filter());
  handle_index_result(popped.error());
  return popped.has_value() ? *std::move(popped) : std::vector<TimerEntry>();
}

std::string WaitingRecords::problem() const {
  const std::string of_read = read_retry_.problem(facts_.steady);
  return of_read.empty() && is_full() ? index_retry_.problem(facts_.steady) : of_read;
}

}  // namespace braid::broker
