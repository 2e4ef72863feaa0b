#include "storage/env/start_thread.h"

#include <cstdio>
#include <cstdlib>
#include <mutex>

namespace braid::storage {

// The message bypasses the logger, which needs a thread itself.
void exit_out_of_threads(const std::system_error& failure) {
  static std::once_flag once;  // a second thread that fails waits here for the end
  std::call_once(once, [&failure] {
    std::fprintf(stderr,
                 "braid: cannot start a thread: %s; exiting. Raise the limit on processes (ulimit -u, TasksMax, "
                 "--pids-limit) or on memory, or give the broker fewer CPUs.\n",
                 failure.what());
    std::quick_exit(EXIT_FAILURE);
  });
  std::abort();
}

}  // namespace braid::storage
