#include "storage/env/pause.h"

#include <future>

namespace braid::storage {

void block_this_thread(std::chrono::nanoseconds duration) {
  std::promise<void> never_set;
  never_set.get_future().wait_for(duration);
}

}  // namespace braid::storage
