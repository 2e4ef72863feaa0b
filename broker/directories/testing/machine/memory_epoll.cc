#include "broker/directories/testing/machine/memory_epoll.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <span>

#include "broker/directories/testing/machine/deterministic_threads.h"

namespace braid::broker {
namespace {

static_assert(EPOLLIN == POLLIN && EPOLLOUT == POLLOUT && EPOLLERR == POLLERR && EPOLLHUP == POLLHUP);

/// Longer than any run, including the time that it skips.
constexpr std::chrono::years kEndlessEpollWait{10};

struct EpollInterest {
  int epoll = -1;
  epoll_event event = {};
};

/// It is never destroyed, because detached threads outlive main().
struct MemoryEpolls {
  std::map<int, EpollInterest> interests;    // by descriptor; Asio gives each to one loop
  std::map<int, std::deque<int>> signalled;  // by epoll
};
MemoryEpolls* memory_epolls = nullptr;

int take_epoll_events(int epoll, std::span<epoll_event> events) {
  std::size_t count = 0;
  for (auto& signalled = memory_epolls->signalled[epoll]; !signalled.empty() && count < events.size();
       signalled.pop_front()) {
    const auto found = memory_epolls->interests.find(signalled.front());
    if (found == memory_epolls->interests.end() || found->second.epoll != epoll) continue;
    const epoll_event wanted = found->second.event;
    pollfd state{found->first, static_cast<short>(wanted.events & (EPOLLIN | EPOLLOUT)), 0};
    if (::poll(&state, 1, 0) > 0 && state.revents != POLLNVAL)
      events[count++] = {static_cast<std::uint32_t>(state.revents), wanted.data};
  }
  return static_cast<int>(count);
}

}  // namespace

void start_memory_epoll() { memory_epolls = new MemoryEpolls; }

void signal_epoll(int descriptor) {
  const auto found = memory_epolls->interests.find(descriptor);
  if (found == memory_epolls->interests.end()) return;
  std::deque<int>& signalled = memory_epolls->signalled[found->second.epoll];
  if (std::find(signalled.begin(), signalled.end(), descriptor) == signalled.end()) signalled.push_back(descriptor);
  wake_threads(&signalled);
}

void forget_in_epoll(int descriptor) { memory_epolls->interests.erase(descriptor); }

}  // namespace braid::broker

namespace polled = braid::broker;

extern "C" {

/// Without a timer descriptor, Asio passes its next deadline to epoll_wait().
int timerfd_create(clockid_t /*clock*/, int /*flags*/) noexcept {
  errno = ENOSYS;
  return -1;
}

/// Asio also interrupts a loop with this call, on a descriptor that is always readable.
int epoll_ctl(int epoll, int operation, int descriptor, epoll_event* event) noexcept {
  if (operation == EPOLL_CTL_DEL) {
    polled::forget_in_epoll(descriptor);
  } else {
    polled::memory_epolls->interests[descriptor] = {epoll, *event};
    polled::signal_epoll(descriptor);
  }
  return 0;
}

int epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  const auto deadline =
      polled::virtual_now() + (timeout_ms < 0 ? polled::kEndlessEpollWait : std::chrono::milliseconds(timeout_ms));
  while (true) {
    const int ready = polled::take_epoll_events(epoll, {events, static_cast<std::size_t>(count)});
    if (ready != 0 || timeout_ms == 0) return ready;
    if (!polled::block_on(&polled::memory_epolls->signalled[epoll], deadline - polled::virtual_now())) return 0;
  }
}

}  // extern "C"
