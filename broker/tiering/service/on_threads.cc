#include "broker/tiering/service/on_threads.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

#include "storage/env/start_thread.h"

namespace braid::broker {

void for_each_on_threads(std::size_t count, std::size_t threads, const std::function<void(std::size_t)>& work) {
  std::atomic<std::size_t> next{0};
  const auto take_work = [&] {
    for (std::size_t index = next++; index < count; index = next++) work(index);
  };
  std::vector<std::jthread> others;
  while (others.size() + 1 < std::min(count, threads)) others.push_back(storage::start_thread<std::jthread>(take_work));
  take_work();
}

}  // namespace braid::broker
