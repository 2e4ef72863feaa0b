#include "storage/partition/io_pool.h"

#include <pthread.h>

#include <algorithm>

#include "storage/env/descriptor_wait.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/start_thread.h"

namespace braid::storage {
namespace {

constexpr UnpacedReason kIoPoolReason =
    "the pool writes and fsyncs the partitions' logs, and their writer waits for it";

}  // namespace

struct IoPool::Loop {
  const Task& task;
  std::size_t count = 0;
  std::size_t next = 0;
  std::size_t done = 0;
  Result<void> result = protocol::ok();
};

IoPool::IoPool(std::size_t threads) {
  while (threads_.size() < threads) threads_.push_back(start_thread([this] { work(); }));
}

IoPool::~IoPool() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wanted_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

Result<void> IoPool::run(std::size_t count, const Task& task, std::size_t threads_max) {
  if (count == 0) return protocol::ok();
  const UnpacedIo unpaced(kIoPoolReason);
  Loop loop{.task = task, .count = count};
  const std::size_t others = std::min({count - 1, threads_max, threads_.size()});
  std::unique_lock lock(mutex_);
  requests_.insert(requests_.end(), others, &loop);
  lock.unlock();
  for (std::size_t i = 0; i < others; ++i) wanted_.notify_one();
  lock.lock();
  take_part(loop, lock);
  std::erase(requests_, &loop);
  finished_.wait(lock, [&] { return loop.done == count; });
  return loop.result;
}

void IoPool::take_part(Loop& loop, std::unique_lock<std::mutex>& lock) {
  while (loop.next < loop.count) {
    const std::size_t index = loop.next++;
    lock.unlock();
    const Result<void> result = loop.task(index);
    lock.lock();
    if (result.has_error() && (loop.result.has_value() || is_disk_full(loop.result))) loop.result = result;
    ++loop.done;
  }
}

void IoPool::work() {
  static_cast<void>(::pthread_setname_np(::pthread_self(), "braid-io"));  // the name is only for `top -H`
  DescriptorWait descriptor_wait;
  const UnpacedIo unpaced(kIoPoolReason);
  std::unique_lock lock(mutex_);
  while (true) {
    wanted_.wait(lock, [this] { return stopping_ || !requests_.empty(); });
    if (stopping_) return;
    Loop& loop = *requests_.back();
    requests_.pop_back();
    take_part(loop, lock);
    if (loop.done == loop.count) finished_.notify_all();
  }
}

}  // namespace braid::storage
