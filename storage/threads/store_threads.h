#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>

#include <boost/system/error_code.hpp>

#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/env/io_class.h"
#include "storage/log_store.h"
#include "storage/statistics/counted_histogram.h"
#include "storage/threads/background_work.h"
#include "storage/threads/concurrent_work.h"
#include "storage/threads/doorbell.h"

namespace braid::storage {

/// The two threads that a LogStore needs besides its lane: the writer, which writes and syncs what was appended, and
/// maintenance, which does the chores. The lane is a loop of somebody else's; it is told when it should call turn().
///
///     lane                       writer                       maintenance
///     append …, appended() ────► write_out(): one group
///     turn()  ◄───────────────── tell_lane, once a group
///       next_chore() ────────────────────────────────────────► run()
///     turn()  ◄─────────────────────────────────────────────── tell_lane
///       finish()
///
/// GroupCommit decides when the next group starts. A wake-up costs a system call only if the other thread is asleep
/// (docs/internals/decisions/storage.md).
///
/// A store that has ConcurrentWork gets two more threads, for block allocation and for background fsyncs.
///
/// Made, used and stopped on the lane.
class StoreThreads {
 public:
  /// `store` and `clock` outlive it. `tell_lane` is called by either thread, may not wait, and makes the lane call
  /// turn() soon; it is not called again before a turn has begun. One that was asked for may come after stop().
  /// The scheduler, if there is one, must outlive this object, and is told how long the durable writes take.
  StoreThreads(LogStore& store, const protocol::Clock& clock, std::function<void()> tell_lane,
               IoScheduler* scheduler = nullptr);
  /// Stops if that was not done.
  ~StoreThreads();
  StoreThreads(const StoreThreads&) = delete;
  StoreThreads& operator=(const StoreThreads&) = delete;

  /// After appends, control operations or request_sync: once for all of a turn is enough.
  void appended();

  /// When told: finishes the chore that is done, hands out the next one. What the store's progress() says now is news.
  /// An error is the store's end, said again by each turn: nothing more will be acknowledged, the process should end.
  Result<void> turn();

  /// Ends all threads when the chore that is out is finished and all that was appended is written (not synced: that is
  /// the store's close()). After it no other thread is in the store, and turn() does nothing. An error as of turn().
  Result<void> stop();

  struct Counts {
    std::uint64_t groups = 0;          // steps of the writer that found work
    std::uint64_t writer_wakeups = 0;  // by system calls
    std::uint64_t lane_notices = 0;    // calls of tell_lane
    std::uint64_t chores = 0;
  };
  Counts counts() const;

  /// What the writer's groups were like, since the start; any thread.
  struct GroupCounts {
    SizeHistogram::Counts bytes;
    DurationHistogram::Counts written_us;  // groups without a sync
    DurationHistogram::Counts synced_us;   // groups, or nothing, and a sync
  };
  GroupCounts group_counts() const;

 private:
  enum class Hand : std::uint8_t { kEmpty, kGiven, kDone };

  /// A thread that runs one task at a time. `task` belongs to it while `hand` is kGiven, and otherwise to the lane.
  struct Runner {
    Doorbell bell;
    std::unique_ptr<Chore> task;
    std::atomic<Hand> hand{Hand::kEmpty};
    std::thread thread;
  };

  void write();
  void maintain();
  void allocate();
  void sync();
  void give(Runner& runner, std::unique_ptr<Chore> task);
  bool run_given(Runner& runner);
  Result<Step> write_and_count();
  void tell_lane();
  void take_back(Runner& runner);
  Result<void> outcome() const;

  LogStore& store_;
  ConcurrentWork* const concurrent_;
  const protocol::Clock& clock_;
  const std::function<void()> tell_lane_;
  IoScheduler* const scheduler_;

  Doorbell writer_bell_;
  Doorbell sync_bell_;
  std::atomic<bool> lane_told_{false};
  std::atomic<bool> stopping_{false};
  // The sync thread's until sync_failed_.
  boost::system::error_code sync_error_;
  std::atomic<bool> sync_failed_{false};
  // The writer's until writer_failed_.
  boost::system::error_code writer_error_;
  std::atomic<bool> writer_failed_{false};

  SizeHistogram group_bytes_{kSizeFirstEndBytes};
  DurationHistogram written_us_{kDurationFirstEndUs};
  DurationHistogram synced_us_{kDurationFirstEndUs};
  DurationHistogram background_synced_us_{kDurationFirstEndUs};
  std::atomic<std::uint64_t> groups_{0};
  std::atomic<std::uint64_t> writer_wakeups_{0};
  std::atomic<std::uint64_t> lane_notices_{0};
  // The lane's.
  std::uint64_t chores_ = 0;
  std::optional<boost::system::error_code> chore_error_;

  std::thread writer_;
  std::thread syncer_;
  Runner maintenance_;
  Runner allocator_;
};

}  // namespace braid::storage
