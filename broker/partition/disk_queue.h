#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <optional>
#include <utility>

#include "broker/runtime/job.h"
#include "broker/runtime/workers.h"
#include "storage/env/io_class.h"
#include "storage/env/read_progress.h"

namespace braid::broker {

/// Work that may be queued or running on one disk. A connection has a few reads at most, so only a disk that is far
/// behind reaches this.
inline constexpr std::size_t kDiskQueueLengthMax = 16'384;

/// The reader threads of one store, and the work that waits for them. All reads of the store's disk run here, so a
/// disk that hangs blocks no other thread. Lane only.
///
/// Work is refused with not_yet if the queue is full, and with failed once the store has failed. Work that ends after
/// the failure also reports failed. A failed store therefore lends no more bytes, which its successor may overwrite.
class DiskQueue {
 public:
  using Duration = std::chrono::nanoseconds;
  using Done = std::function<void(const boost::system::error_code&)>;
  enum class Kind : std::uint8_t {
    kOwning,     // it owns all that it uses, so a failure of the store ends the wait even while it runs
    kBorrowing,  // it uses the caller's data, so the caller has to wait once it runs
    kRequired,   // it is never refused or cancelled
  };

  /// The threads start with the first work. `give_up` must fail the store.
  DiskQueue(boost::asio::io_context& lane, std::size_t thread_count, std::function<void()> give_up)
      : lane_(lane), thread_count_(thread_count), give_up_(std::move(give_up)) {}

  /// Calls `done` on the lane, never before returning. `work` is destroyed on the lane. Background work waits here
  /// while it would take more than half of the threads.
  void submit(Kind kind, Job work, Done done, storage::IoClass io_class = storage::IoClass::kForeground);
  /// The same as a coroutine.
  boost::asio::awaitable<boost::system::error_code> run(Kind kind, Job work,
                                                        storage::IoClass io_class = storage::IoClass::kForeground);
  /// Runs work that uses the frame of the calling coroutine.
  template <class Work>
  boost::asio::awaitable<boost::system::error_code> finish(Work& work) {
    return run(Kind::kBorrowing, [&work] { work(); });
  }
  /// Runs owning work for a caller that cannot suspend, and blocks the lane meanwhile. If the work makes no progress
  /// within the blocking timeout, the queue fails at once and the store in a later turn. Returns false after a failure.
  bool run_blocking(std::function<void()> work);
  /// Without this timeout, run_blocking() waits for ever.
  void set_blocking_timeout(Duration timeout) { blocking_timeout_ = timeout; }
  /// For maintenance that limits its own work and may be slow. It is neither watched nor cancelled.
  Workers& threads();

  /// The longest time for which running work has made no progress. `elapsed` is the time since the last call.
  Duration sample_stall(Duration elapsed);
  void fail();
  bool failed() const { return failed_; }
  /// Waits for what runs, and drops the rest.
  void stop();

 private:
  struct Task {
    Task(Kind of_kind, storage::IoClass of_class, Job to_run, Done when_done)
        : kind(of_kind), io_class(of_class), work(std::move(to_run)), done(std::move(when_done)) {}

    const Kind kind;
    const storage::IoClass io_class;
    Job work;
    Done done;                            // empty once the caller has been released
    std::atomic<bool> is_claimed{false};  // by the thread that runs it, or by fail()
    std::atomic<bool> is_running{false};
    storage::ReadProgress progress;
    std::optional<std::uint32_t> sampled_steps;
    Duration stall{0};
  };
  using Tasks = std::list<Task>;

  void start(Tasks::iterator task);
  void admit_background();
  void complete(Tasks::iterator task);
  void refuse(Done done, const boost::system::error_code& error);

  boost::asio::io_context& lane_;
  const std::size_t thread_count_;
  const std::function<void()> give_up_;
  std::optional<Duration> blocking_timeout_;
  Tasks tasks_;
  std::deque<Tasks::iterator> unadmitted_;
  std::optional<std::size_t> free_background_threads_;
  bool failed_ = false;

  // Last, so that they end first.
  std::optional<Workers> threads_;
  std::optional<Workers> blocking_thread_;  // the lane must not wait behind other reads
};

}  // namespace braid::broker
