#include "broker/schedule/timer_index.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <string>

#include "broker/schedule/timer_checkpoint.h"

namespace braid::broker {
namespace {

constexpr auto kTimerIsLater = [](const TimerEntry& one, const TimerEntry& other) { return one.key > other.key; };

protocol::Result<void> make_timer_directory(const TimerDirectory& directory) {
  for (const std::string& path : {directory.path.substr(0, directory.path.rfind('/')), directory.path}) {
    const protocol::Result<void> made = directory.files->make_directory(path);
    if (made.has_error() && made.error() != boost::system::errc::file_exists) return made.error();
  }
  return protocol::ok();
}

}  // namespace

void TimerIndex::reset() {
  memory_ = std::vector<TimerEntry>();
  runs_.clear();
  tombstones_ = Tombstones();
  sweep_end_.reset();
  popped_from_runs_ = 0;
  has_unused_files_ = is_damaged_ = false;
}

void TimerIndex::clear() {
  reset();
  // A checkpoint that remains is still true, or is refused again.
  if (can_spill()) static_cast<void>(storage::remove_tree(*directory_.files, directory_.path));
}

std::int64_t TimerIndex::open(const ScheduleProgress& progress,
                              const std::function<bool(const EpochedEnd&)>& is_in_log) {
  reset();
  if (!can_spill()) return progress.floor;
  const protocol::Result<TimerCheckpoint> saved = TimerCheckpoint::read(directory_);
  const auto load = [&] -> protocol::Result<void> {
    for (const TimerRun::Summary& summary : saved->runs) {
      TRY(TimerRun run, TimerRun::open(directory_, summary));
      while (run.remaining() > 0 && progress.covers(run.head().key)) TRY_DO(run.advance(directory_));
      run.release_block();
      runs_.push_back(std::move(run));
    }
    for (const auto& [key, offset] : saved->tombstones) tombstones_.add(key, offset, true);
    return saved->remove_other_files(directory_);
  };
  if (saved.has_error() || saved->scanned.end <= progress.floor || !is_in_log(saved->scanned) || load().has_error()) {
    clear();
    return progress.floor;
  }
  forget_exhausted_runs();
  return saved->scanned.end;
}

void TimerIndex::add(const TimerEntry& entry) {
  memory_.push_back(entry);
  std::push_heap(memory_.begin(), memory_.end(), kTimerIsLater);
}

void TimerIndex::cancel(const RecordKeyHash& key, std::int64_t offset, bool is_matched) {
  if (!memory_.empty() || !runs_.empty()) {
    tombstones_.add(key, offset, is_matched);
  } else if (!is_matched) {
    ++dropped_.unmatched_tombstones;
  }
}

protocol::Result<void> TimerIndex::for_each(const DueKey& after, const Filter& filter,
                                            const std::function<bool(const TimerEntry&, bool)>& visit) {
  const auto is_later = [](const TimerRun& one, const TimerRun& other) { return one.head().key > other.head().key; };
  std::vector<TimerRun> runs;
  for (const TimerRun& run : runs_) {
    protocol::Result<TimerRun> rest = run.after(directory_, after);
    if (rest.has_error()) return damaged_by(rest.error());
    if (rest->remaining() > 0) runs.push_back(*std::move(rest));
  }
  std::make_heap(runs.begin(), runs.end(), is_later);
  std::vector<TimerEntry> memory;
  std::ranges::copy_if(memory_, std::back_inserter(memory), [&](const TimerEntry& entry) { return entry.key > after; });
  std::make_heap(memory.begin(), memory.end(), kTimerIsLater);

  while (!runs.empty() || !memory.empty()) {
    const bool is_in_run = !runs.empty() && (memory.empty() || runs.front().head().key < memory.front().key);
    const TimerEntry& entry = is_in_run ? runs.front().head() : memory.front();
    const bool is_waiting = !filter.progress.covers(entry.key) && entry.key.offset >= filter.log_start &&
                            !tombstones_.cancels(entry) && !filter.unstable.cancels(entry);
    if (!visit(entry, is_waiting)) break;
    if (!is_in_run) {
      std::pop_heap(memory.begin(), memory.end(), kTimerIsLater);
      memory.pop_back();
      continue;
    }
    std::pop_heap(runs.begin(), runs.end(), is_later);
    TRY_DO(damaged_by(runs.back().advance(directory_)));
    if (runs.back().remaining() > 0) {
      std::push_heap(runs.begin(), runs.end(), is_later);
    } else {
      runs.pop_back();
    }
  }
  return protocol::ok();
}

bool TimerIndex::is_obsolete(const TimerEntry& entry, const Filter& filter, Dropped& dropped) {
  if (filter.progress.covers(entry.key)) return true;
  if (tombstones_.match(entry) || filter.unstable.match(entry)) {
    ++dropped.cancelled;
    return true;
  }
  if (entry.key.offset >= filter.log_start) return false;
  ++dropped.deleted;
  return true;
}

protocol::Result<void> TimerIndex::damaged_by(const protocol::Result<void>& read) {
  is_damaged_ = is_damaged_ || read.has_error();
  return read;
}

void TimerIndex::forget_exhausted_runs() {
  if (std::erase_if(runs_, [](const TimerRun& run) { return run.remaining() == 0; }) > 0) has_unused_files_ = true;
}

protocol::Result<std::vector<TimerEntry>> TimerIndex::pop(std::int64_t due_ms_max, std::size_t count_max,
                                                          std::size_t bytes_max, const Filter& filter) {
  const auto is_later = [](const TimerRun* one, const TimerRun* other) { return one->head().key > other->head().key; };
  std::vector<TimerRun*> due_runs;
  for (TimerRun& run : runs_)
    if (run.head().key.due_ms <= due_ms_max) due_runs.push_back(&run);
  std::make_heap(due_runs.begin(), due_runs.end(), is_later);

  std::vector<TimerEntry> popped;
  std::size_t bytes = 0;
  for (std::size_t count = 0; count < count_max && bytes < bytes_max; ++count) {
    TimerEntry entry;
    if (!due_runs.empty() && (memory_.empty() || due_runs.front()->head().key < memory_.front().key)) {
      std::pop_heap(due_runs.begin(), due_runs.end(), is_later);
      TimerRun& run = *due_runs.back();
      entry = run.head();
      ++popped_from_runs_;
      TRY_DO(damaged_by(run.advance(directory_)));
      if (run.remaining() > 0 && run.head().key.due_ms <= due_ms_max) {
        std::push_heap(due_runs.begin(), due_runs.end(), is_later);
      } else {
        due_runs.pop_back();
      }
    } else if (!memory_.empty() && memory_.front().key.due_ms <= due_ms_max) {
      std::pop_heap(memory_.begin(), memory_.end(), kTimerIsLater);
      entry = memory_.back();
      memory_.pop_back();
    } else {
      break;
    }
    if (is_obsolete(entry, filter, dropped_)) continue;
    bytes += entry.size_bytes;
    popped.push_back(entry);
  }
  forget_exhausted_runs();
  if (memory_.size() < memory_.capacity() / 4) memory_.shrink_to_fit();
  return popped;
}

// -- checkpoints

bool TimerIndex::wants_checkpoint(std::size_t memory_entries_max) const {
  constexpr std::size_t kRunsSkippedAtRestart = 4;
  return can_spill() && (memory_.size() >= memory_entries_max || (has_unused_files_ && !is_sweeping()) ||
                         popped_from_runs_ >= kRunsSkippedAtRestart * run_entries_max_);
}

/// Merges the newest runs that are not much larger than the result, so that small spills do not leave many files.
protocol::Result<void> TimerIndex::spill(const Filter& filter) {
  std::vector<TimerEntry> entries = memory_;
  auto merged = runs_.end();
  for (; merged != runs_.begin(); --merged) {
    const TimerRun& run = *std::prev(merged);
    if (run.remaining() > 2 * entries.size() || run.remaining() + entries.size() > run_entries_max_) break;
    TRY_DO(damaged_by(run.read_remaining(directory_, entries)));
  }
  Dropped dropped = dropped_;
  std::erase_if(entries, [&](const TimerEntry& entry) { return is_obsolete(entry, filter, dropped); });
  std::sort(entries.begin(), entries.end(),
            [](const TimerEntry& one, const TimerEntry& other) { return one.key < other.key; });

  std::vector<TimerRun> written;
  std::span<const TimerEntry> rest = entries;
  for (std::size_t left = (rest.size() + run_entries_max_ - 1) / run_entries_max_; left > 0; --left) {
    const std::size_t count = rest.size() / left;
    TRY(TimerRun run, TimerRun::write(directory_, next_id_++, rest.first(count)));
    written.push_back(std::move(run));
    rest = rest.subspan(count);
  }
  runs_.erase(merged, runs_.end());
  std::ranges::move(written, std::back_inserter(runs_));
  memory_ = std::vector<TimerEntry>();
  dropped_ = dropped;
  return protocol::ok();
}

protocol::Result<void> TimerIndex::checkpoint(const EpochedEnd& scanned, const Filter& filter) {
  if (memory_.empty() && runs_.empty()) {
    dropped_.unmatched_tombstones += tombstones_.forget_below(INT64_MAX);
    clear();
    return protocol::ok();
  }
  TRY_DO(make_timer_directory(directory_));
  protocol::Result<void> saved = spill(filter);
  TimerCheckpoint current{scanned};
  for (const TimerRun& run : runs_) current.runs.push_back(run.summary());
  current.tombstones = tombstones_.latest();
  if (saved.has_value()) saved = current.write(directory_);
  // This also frees space on a full disk. If the old checkpoint loses a run, a restart rebuilds the index.
  const protocol::Result<void> removed = current.remove_other_files(directory_);
  has_unused_files_ = saved.has_error() || removed.has_error();
  popped_from_runs_ = 0;
  return saved.has_error() ? saved : removed;
}

// -- sweeps

void TimerIndex::begin_sweep(std::int64_t scanned_end) {
  sweep_end_ = scanned_end;
  for (TimerRun& run : runs_) run.begin_sweep();
}

protocol::Result<void> TimerIndex::continue_sweep(const Filter& filter) {
  if (const auto run = std::ranges::find_if(runs_, &TimerRun::needs_sweep); run != runs_.end())
    return sweep_run(*run, filter);
  sweep_memory(filter);
  dropped_.unmatched_tombstones += tombstones_.forget_below(*sweep_end_);
  sweep_end_.reset();
  return protocol::ok();
}

protocol::Result<void> TimerIndex::sweep_run(TimerRun& run, const Filter& filter) {
  std::vector<TimerEntry> entries;
  TRY_DO(damaged_by(run.read_remaining(directory_, entries)));
  Dropped dropped = dropped_;
  if (std::erase_if(entries, [&](const TimerEntry& entry) { return is_obsolete(entry, filter, dropped); }) == 0) {
    run.end_sweep(lowest_timer_offset(entries));
    return protocol::ok();
  }
  if (entries.empty()) {
    runs_.erase(runs_.begin() + (&run - runs_.data()));
  } else {
    TRY(TimerRun rewritten, TimerRun::write(directory_, next_id_++, entries));
    run = std::move(rewritten);
  }
  has_unused_files_ = true;
  dropped_ = dropped;
  return protocol::ok();
}

void TimerIndex::sweep_memory(const Filter& filter) {
  if (std::erase_if(memory_, [&](const TimerEntry& entry) { return is_obsolete(entry, filter, dropped_); }) == 0)
    return;
  std::make_heap(memory_.begin(), memory_.end(), kTimerIsLater);
  if (memory_.size() < memory_.capacity() / 4) memory_.shrink_to_fit();
}

void TimerIndex::release_blocks(std::int64_t due_ms_max) {
  for (TimerRun& run : runs_)
    if (run.head().key.due_ms > due_ms_max) run.release_block();
}

// -- figures

std::size_t TimerIndex::size() const {
  std::size_t count = memory_.size();
  for (const TimerRun& run : runs_) count += run.remaining();
  return count;
}

std::optional<std::int64_t> TimerIndex::first_due_ms() const {
  if (memory_.empty() && runs_.empty()) return std::nullopt;
  std::int64_t first = memory_.empty() ? INT64_MAX : memory_.front().key.due_ms;
  for (const TimerRun& run : runs_) first = std::min(first, run.head().key.due_ms);
  return first;
}

std::int64_t TimerIndex::offset_min() const {
  std::int64_t lowest = lowest_timer_offset(memory_);
  for (const TimerRun& run : runs_) lowest = std::min(lowest, run.summary().offset_min);
  return lowest;
}

}  // namespace braid::broker
