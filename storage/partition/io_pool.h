#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/env/file_system.h"

namespace braid::storage {

/// A parallel loop for the writes and fsyncs of the logs, which are not paced. Several threads may run loops at once.
class IoPool {
 public:
  using Task = std::function<Result<void>(std::size_t index)>;

  explicit IoPool(std::size_t threads);
  ~IoPool();
  IoPool(const IoPool&) = delete;
  IoPool& operator=(const IoPool&) = delete;

  /// Runs `task` for every index below `count`, on the calling thread and up to `threads_max` others. Returns one of
  /// the errors; a full disk never hides another error.
  Result<void> run(std::size_t count, const Task& task, std::size_t threads_max = SIZE_MAX);

 private:
  struct Loop;
  void work();
  static void take_part(Loop& loop, std::unique_lock<std::mutex>& lock);

  std::mutex mutex_;
  std::condition_variable wanted_;
  std::condition_variable finished_;
  std::vector<Loop*> requests_;  // one for each thread that a loop can still use
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace braid::storage
