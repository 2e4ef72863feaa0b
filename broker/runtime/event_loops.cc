#include "broker/runtime/event_loops.h"

#include <pthread.h>

#include <thread>

#include "storage/env/start_thread.h"

namespace braid::broker {

void EventLoops::run(const std::function<void()>& started) {
  std::vector<std::jthread> threads;
  for (std::size_t i = 1; i < loops_.size(); ++i)
    threads.push_back(storage::start_thread<std::jthread>([&loop = loops_[i]] { loop.run(); }));
  for (std::jthread& thread : threads)
    static_cast<void>(::pthread_setname_np(thread.native_handle(), "braid-loop"));  // only for profiling
  started();
  loops_.front().run(&lane_meter_);
}

void EventLoops::stop() {
  for (Loop& loop : loops_) loop.stop();
}

}  // namespace braid::broker
