#include "broker/partition/disk_queue.h"

#include <algorithm>
#include <future>
#include <memory>

#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "storage/env/io_scheduler.h"
#include "storage/errors.h"

namespace braid::broker {

void DiskQueue::submit(Kind kind, Job work, Done done, storage::IoClass io_class) {
  if (kind != Kind::kRequired && (failed_ || tasks_.size() >= kDiskQueueLengthMax))
    return refuse(std::move(done), failed_ ? storage::StorageErrc::failed : storage::StorageErrc::not_yet);
  const auto task = tasks_.emplace(tasks_.end(), kind, io_class, std::move(work), std::move(done));
  if (io_class != storage::IoClass::kBackground) return start(task);
  unadmitted_.push_back(task);
  admit_background();
}

void DiskQueue::admit_background() {
  if (!free_background_threads_) free_background_threads_ = std::max<std::size_t>(thread_count_ / 2, 1);
  for (; *free_background_threads_ > 0 && !unadmitted_.empty(); unadmitted_.pop_front()) {
    --*free_background_threads_;
    start(unadmitted_.front());
  }
}

void DiskQueue::start(Tasks::iterator task) {
  threads().run([this, task] {
    if (!task->is_claimed.exchange(true)) {
      const storage::IoScope scope(task->io_class);
      task->is_running.store(true, std::memory_order_relaxed);
      task->progress.track(task->work);
      task->is_running.store(false, std::memory_order_relaxed);
    }
    post_to(lane_, [this, task] { complete(task); });
  });
}

void DiskQueue::complete(Tasks::iterator task) {
  const Done done = std::exchange(task->done, nullptr);
  boost::system::error_code error;
  if (failed_ && task->kind != Kind::kRequired) error = storage::StorageErrc::failed;
  if (task->io_class == storage::IoClass::kBackground) {
    ++*free_background_threads_;
    admit_background();
  }
  tasks_.erase(task);
  if (done) done(error);
}

void DiskQueue::refuse(Done done, const boost::system::error_code& error) {
  post_to(lane_, [later = std::move(done), error] { later(error); });
}

boost::asio::awaitable<boost::system::error_code> DiskQueue::run(Kind kind, Job work, storage::IoClass io_class) {
  Wake wake(lane_);
  boost::system::error_code outcome;
  const auto resume = [&](const boost::system::error_code& error) {
    outcome = error;
    wake.now();
  };
  submit(kind, std::move(work), resume, io_class);
  co_await wake.wait();
  co_return outcome;
}

bool DiskQueue::run_blocking(std::function<void()> work) {
  if (failed_) return false;
  if (!blocking_timeout_) {
    work();
    return true;
  }
  struct Call {
    storage::ReadProgress progress;
    std::promise<void> ended;
  };
  const auto call = std::make_shared<Call>();
  const std::future<void> ended = call->ended.get_future();
  if (!blocking_thread_) blocking_thread_.emplace(1);
  blocking_thread_->run([call, owned = std::move(work)] {
    const storage::UnpacedIo unpaced("the lane is blocked until this read ends");
    call->progress.track(owned);
    call->ended.set_value();
  });
  // Counting short waits leaves out the time during which the whole process was paused.
  constexpr int kWaitsPerTimeout = 10;
  std::uint32_t steps = 0;
  for (int idle_waits = 0; idle_waits < kWaitsPerTimeout; ++idle_waits) {
    if (ended.wait_for(*blocking_timeout_ / kWaitsPerTimeout) == std::future_status::ready) return true;
    const std::uint32_t before = std::exchange(steps, call->progress.steps());
    if (steps != before) idle_waits = -1;
  }
  log(LogLevel::kError, "storage", "the disk is hung: a read of producer state exceeded disk.stall.timeout.ms");
  fail();
  post_to(lane_, [this] { give_up_(); });
  return false;
}

Workers& DiskQueue::threads() { return threads_ ? *threads_ : threads_.emplace(thread_count_); }

DiskQueue::Duration DiskQueue::sample_stall(Duration elapsed) {
  Duration longest{0};
  for (Task& task : tasks_) {
    if (!task.is_running.load(std::memory_order_relaxed)) continue;
    const std::uint32_t steps = task.progress.steps();
    task.stall = task.sampled_steps == steps ? task.stall + elapsed : Duration{0};
    task.sampled_steps = steps;
    longest = std::max(longest, task.stall);
  }
  return longest;
}

void DiskQueue::fail() {
  if (std::exchange(failed_, true)) return;
  for (Task& task : tasks_) {
    if (task.kind == Kind::kRequired) continue;
    const bool has_begun = task.is_claimed.exchange(true);
    if (!has_begun || task.kind == Kind::kOwning)
      refuse(std::exchange(task.done, nullptr), storage::StorageErrc::failed);
  }
}

void DiskQueue::stop() {
  if (threads_) threads_->stop();
  if (blocking_thread_) blocking_thread_->stop();
}

}  // namespace braid::broker
