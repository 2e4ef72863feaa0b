#include "storage/commitlog/write/thread_clock.h"

#include <ctime>

namespace braid::storage {

ThreadTimes read_thread_times() {
  timespec used{};
  static_cast<void>(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used));  // after a failure, all work seems free
  return {.cpu = std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec),
          .elapsed = std::chrono::steady_clock::now().time_since_epoch()};
}

}  // namespace braid::storage
