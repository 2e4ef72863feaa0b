#pragma once

#include <chrono>

namespace braid::storage {

/// Only the differences between two readings on one thread have a meaning.
struct ThreadTimes {
  std::chrono::nanoseconds cpu{0};      // that the thread has used
  std::chrono::nanoseconds elapsed{0};  // on the monotonic clock
};

/// Costs a system call.
ThreadTimes read_thread_times();

}  // namespace braid::storage
