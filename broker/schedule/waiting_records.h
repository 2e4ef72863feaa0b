#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/schedule/schedule_retry.h"
#include "broker/schedule/scheduler_ports.h"
#include "broker/schedule/timer_index.h"

namespace braid::broker {

struct ScheduleSettings;

/// The end that remains of `stored` in the log: itself, or a lower one if the log has lost records.
EpochedEnd remaining_end(const ScheduleFacts& facts, const EpochedEnd& stored);

/// The part of a Scheduler that reads the committed records into the timer index, and maintains the index.
class WaitingRecords {
 public:
  /// All references must outlive this object.
  WaitingRecords(TimerIndex index, const ScheduleSettings& settings, const ScheduleFacts& facts,
                 const ScheduleProgress& progress, ScheduleEvents& events)
      : settings_(settings), facts_(facts), progress_(progress), events_(events), index_(std::move(index)) {}

  /// Continues from the index's checkpoint, or from the floor of the progress.
  void open();
  /// The index has every waiting record below this offset.
  std::int64_t scanned_end() const { return scanned_end_; }
  EpochedEnd scanned() const;
  /// Whether the records that were there at open() or at a rebuild are still being read.
  bool is_loading() const { return scanned_end_ < loading_end_; }
  const TimerIndex& index() const { return index_; }

  /// The next read towards `end`. Empty if that is reached, or the scan has to wait.
  std::optional<ScheduleRead> next_read(std::int64_t end);
  void take_batches(ScheduleBatches& read, ScheduleTools& tools);
  /// Does a bounded amount of maintenance. The stored progress must cover all records that were popped.
  void maintain();
  /// When maintain() or next_read() have work to do next.
  std::optional<protocol::Instant> next_work() const;

  /// As TimerIndex::pop(). If the index turns out to be damaged, the result is empty and the scan starts again.
  std::vector<TimerEntry> pop(std::int64_t due_ms_max);
  std::string problem() const;

 private:
  TimerIndex::Filter filter() const { return {progress_, facts_.log_start}; }
  void scan(const protocol::RecordBatch& batch, ScheduleTools& tools);
  std::size_t tombstones_max() const;
  bool is_full() const;
  bool wants_checkpoint() const;
  void schedule_sweep();
  void handle_index_result(const boost::system::error_code& error);

  const ScheduleSettings& settings_;
  const ScheduleFacts& facts_;
  const ScheduleProgress& progress_;
  ScheduleEvents& events_;

  TimerIndex index_;
  std::int64_t scanned_end_ = 0;
  std::int64_t loading_end_ = 0;
  std::size_t unsaved_bytes_ = 0;  // scanned since the checkpoint
  std::int64_t swept_start_ = 0;   // the log start when the last sweep began
  std::optional<protocol::Instant> sweep_at_;
  ScheduleRetry read_retry_;
  ScheduleRetry index_retry_;
};

}  // namespace braid::broker
