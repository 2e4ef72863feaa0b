#include "broker/directories/testing/machine/deterministic_threads.h"

#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <ctime>
#include <limits>
#include <map>
#include <new>
#include <thread>
#include <utility>
#include <vector>

#include "broker/directories/testing/machine/memory_epoll.h"
#include "protocol/base/check.h"
#include "storage/env/split_mix.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr std::int64_t kNeverNs = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t kWallOffsetNs = 1'800'000'000 * kSecondNs;
// Reading the clock takes time, so that a loop that waits for a moment to pass ends.
constexpr std::int64_t kClockReadNs = 200;

struct ScheduledThread {
  ScheduledThread() { ::sem_init(&turn, 0, 0); }

  sem_t turn = {};
  pthread_t handle = {};
  void* (*function)(void*) = nullptr;
  void* argument = nullptr;
  const void* channel = nullptr;  // null unless it is blocked
  std::int64_t deadline_ns = kNeverNs;
  ThreadGroup* group = nullptr;
};

/// Only the running thread touches it. It is never destroyed, because detached threads outlive main().
struct ThreadSchedule {
  std::vector<ScheduledThread*> threads;
  storage::SplitMix order{0};
  storage::SplitMix entropy{0};
  std::int64_t now_ns = 1'000'000 * kSecondNs;
  std::int64_t wall_offset_ns = kWallOffsetNs;
  std::multimap<std::int64_t, std::function<void()>> calls = {};  // by their time
  int mutex_waiter_count = 0;                                     // spares most unlocks the search for a waiter
};
ThreadSchedule* schedule = nullptr;
thread_local ScheduledThread* own_thread = nullptr;

template <class Function>
Function* from_c_library(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

/// AddressSanitizer must see each thread begin and end. With clang its wrappers are part of the program, where the
/// functions of this file hide them.
template <class Function>
Function* through_sanitizer(const char* wrapper, const char* name) {
  void* const found = ::dlsym(RTLD_DEFAULT, wrapper);
  return found != nullptr ? reinterpret_cast<Function*>(found) : from_c_library<Function>(name);
}

/// Returns one of the threads that can run now. If there is none, it advances the time to the next deadline.
ScheduledThread* choose_thread_or_advance() {
  std::int64_t next_ns = schedule->calls.empty() ? kNeverNs : schedule->calls.begin()->first;
  ScheduledThread* chosen = nullptr;
  std::uint64_t candidate_count = 0;
  for (ScheduledThread* const each : schedule->threads) {
    if (each->group != nullptr && each->group->is_paused) continue;
    if (each->channel == nullptr || each->deadline_ns <= schedule->now_ns) {
      if (schedule->order.chance(1, ++candidate_count)) chosen = each;
    } else if (each->deadline_ns < next_ns) {
      next_ns = each->deadline_ns;
    }
  }
  if (chosen != nullptr) return chosen;
  protocol::check(next_ns != kNeverNs, "the threads are not deadlocked");
  schedule->now_ns = next_ns;
  return nullptr;
}

ScheduledThread& choose_thread() {
  while (true) {
    auto& calls = schedule->calls;
    while (!calls.empty() && calls.begin()->first <= schedule->now_ns) calls.extract(calls.begin()).mapped()();
    if (ScheduledThread* const chosen = choose_thread_or_advance()) return *chosen;
  }
}

std::int64_t own_wall_offset_ns() {
  return schedule->wall_offset_ns + (own_thread->group == nullptr ? 0 : own_thread->group->clock_error.count());
}

void await_turn() {
  while (::sem_wait(&own_thread->turn) != 0) continue;
}

bool block_until(const void* channel, std::int64_t deadline_ns) {
  protocol::check(own_thread != nullptr, "only a scheduled thread blocks");
  own_thread->channel = channel;
  own_thread->deadline_ns = deadline_ns;
  if (ScheduledThread& next = choose_thread(); &next != own_thread) {
    ::sem_post(&next.turn);
    await_turn();
  }
  return std::exchange(own_thread->channel, nullptr) == nullptr;
}

/// A time of either clock, which its size tells.
std::int64_t deadline_ns_of(const timespec& time) {
  if (time.tv_sec >= kNeverNs / kSecondNs) return kNeverNs;
  const std::int64_t ns = time.tv_sec * kSecondNs + time.tv_nsec;
  return ns >= kWallOffsetNs ? ns - own_wall_offset_ns() : ns;
}

/// Passes the turn on when a thread ends. It is the thread's first thread_local, so it is destroyed after all others.
struct ThreadEnd {
  ~ThreadEnd() {
    std::erase(schedule->threads, own_thread);
    wake_threads(own_thread);
    ::sem_post(&choose_thread().turn);
    delete std::exchange(own_thread, nullptr);
  }
};

void* run_scheduled(void* erased) {
  own_thread = static_cast<ScheduledThread*>(erased);
  await_turn();
  thread_local const ThreadEnd end;
  return own_thread->function(own_thread->argument);
}

int wait_for_signal(pthread_cond_t* condition, pthread_mutex_t* mutex, std::int64_t deadline_ns) {
  ::pthread_mutex_unlock(mutex);
  const bool is_signalled = block_until(condition, deadline_ns);
  ::pthread_mutex_lock(mutex);
  return is_signalled ? 0 : ETIMEDOUT;
}

/// The standard library builds futures and the guards of static variables on this system call.
long futex(const int* word, int operation, int expected, const timespec* timeout) {
  if (operation == FUTEX_WAKE) {
    wake_threads(word);
    return 0;
  }
  std::int64_t deadline_ns = timeout == nullptr ? kNeverNs : deadline_ns_of(*timeout);
  if (operation == FUTEX_WAIT && deadline_ns != kNeverNs) deadline_ns += schedule->now_ns;
  if (*word != expected || block_until(word, deadline_ns)) return 0;
  errno = ETIMEDOUT;
  return -1;
}

}  // namespace

void start_deterministic_threads(std::uint64_t seed) {
  // Handing the turn to a thread on the same CPU is several times faster.
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  CPU_SET(static_cast<std::size_t>(std::max(0, ::sched_getcpu())), &cpus);
  static_cast<void>(::sched_setaffinity(0, sizeof cpus, &cpus));
  own_thread = new ScheduledThread;
  schedule = new ThreadSchedule{{own_thread}, storage::SplitMix(seed), storage::SplitMix(~seed)};
  start_memory_epoll();
}

protocol::Instant virtual_now() {
  return protocol::Instant(std::chrono::nanoseconds(schedule->now_ns += kClockReadNs));
}

protocol::WallTime virtual_wall_now() { return {(schedule->now_ns + schedule->wall_offset_ns) / 1'000'000}; }

void shift_wall_clock(std::chrono::nanoseconds shift) { schedule->wall_offset_ns += shift.count(); }

std::string own_thread_name() {
  std::array<char, 16> name{};
  protocol::check(::pthread_getname_np(::pthread_self(), name.data(), name.size()) == 0, "a thread has a name");
  return name.data();
}

void pass_time(std::chrono::nanoseconds duration) { block_on(&duration, duration); }

void suspend_threads(std::chrono::nanoseconds duration) { schedule->now_ns += duration.count(); }

bool block_on(const void* channel, std::chrono::nanoseconds timeout) {
  return block_until(channel, schedule->now_ns + timeout.count());
}

void wake_threads(const void* channel) {
  if (own_thread == nullptr) return;
  for (ScheduledThread* const each : schedule->threads)
    if (each->channel == channel) each->channel = nullptr;
}

bool poll_until(const std::function<bool()>& condition, std::chrono::nanoseconds timeout) {
  const protocol::Instant deadline = virtual_now() + timeout;
  while (!condition()) {
    if (virtual_now() > deadline) return false;
    pass_time(std::chrono::milliseconds(100));
  }
  return true;
}

void call_after(std::chrono::nanoseconds delay, std::function<void()> function) {
  schedule->calls.emplace(schedule->now_ns + delay.count(), std::move(function));
}

void start_thread_in(ThreadGroup& group, std::function<void()> function) {
  ThreadGroup* const own = std::exchange(own_thread->group, &group);
  std::thread(std::move(function)).detach();
  own_thread->group = own;
}

ThreadGroup* own_thread_group() { return own_thread == nullptr ? nullptr : own_thread->group; }

void kill_threads(const ThreadGroup& group) {
  protocol::check(own_thread->group != &group, "a thread does not kill its own group");
  std::erase_if(schedule->threads, [&](const ScheduledThread* each) { return each->group == &group; });
}

/// Replaces the function behind the standard library's random device.
unsigned seeded_entropy(void* device) __asm__("_ZNSt13random_device9_M_getvalEv");
unsigned seeded_entropy(void* /*device*/) {
  if (schedule != nullptr) return static_cast<unsigned>(schedule->entropy.next());
  unsigned value = 0;
  protocol::check(::getentropy(&value, sizeof value) == 0, "the kernel provides random numbers");
  return value;
}

}  // namespace braid::broker

namespace scheduled = braid::broker;

extern "C" {

int pthread_create(pthread_t* handle, const pthread_attr_t* attributes, void* (*function)(void*),
                   void* argument) noexcept {
  static auto* const real =
      scheduled::through_sanitizer<int(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*)>(
          "__interceptor_pthread_create", "pthread_create");
  braid::protocol::check(scheduled::own_thread != nullptr, "only a scheduled thread starts another");
  auto* const thread = scheduled::schedule->threads.emplace_back(new (std::nothrow) scheduled::ScheduledThread);
  braid::protocol::check(thread != nullptr, "there is memory for a thread");
  thread->function = function;
  thread->argument = argument;
  thread->group = scheduled::own_thread->group;
  braid::protocol::check(real(handle, attributes, scheduled::run_scheduled, thread) == 0, "a thread starts");
  thread->handle = *handle;
  return 0;
}

int pthread_join(pthread_t handle, void** result) {
  static auto* const real =
      scheduled::through_sanitizer<int(pthread_t, void**)>("__interceptor_pthread_join", "pthread_join");
  const auto& threads = scheduled::schedule->threads;
  if (const auto found = std::ranges::find(threads, handle, &scheduled::ScheduledThread::handle);
      found != threads.end())
    scheduled::block_until(*found, scheduled::kNeverNs);
  return real(handle, result);
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  while (::pthread_mutex_trylock(mutex) != 0) {
    ++scheduled::schedule->mutex_waiter_count;
    scheduled::block_until(mutex, scheduled::kNeverNs);
    --scheduled::schedule->mutex_waiter_count;
  }
  return 0;
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  static auto* const real = scheduled::from_c_library<int(pthread_mutex_t*)>("pthread_mutex_unlock");
  if (scheduled::schedule != nullptr && scheduled::schedule->mutex_waiter_count > 0) scheduled::wake_threads(mutex);
  return real(mutex);
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return scheduled::wait_for_signal(condition, mutex, scheduled::kNeverNs);
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* deadline) {
  return scheduled::wait_for_signal(condition, mutex, scheduled::deadline_ns_of(*deadline));
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t /*clock*/,
                           const timespec* deadline) {
  return scheduled::wait_for_signal(condition, mutex, scheduled::deadline_ns_of(*deadline));
}

int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  scheduled::wake_threads(condition);
  return 0;
}

int pthread_cond_signal(pthread_cond_t* condition) noexcept { return ::pthread_cond_broadcast(condition); }

long syscall(long number, ...) noexcept {
  static auto* const real = scheduled::from_c_library<long(long, ...)>("syscall");
  va_list list;
  va_start(list, number);
  auto* const first = va_arg(list, int*);
  const auto second = va_arg(list, long);
  const auto third = va_arg(list, long);
  auto* const fourth = va_arg(list, timespec*);
  const auto fifth = va_arg(list, long);
  const auto sixth = va_arg(list, long);
  va_end(list);
  if (number != SYS_futex || scheduled::own_thread == nullptr)
    return real(number, first, second, third, fourth, fifth, sixth);
  return scheduled::futex(first, static_cast<int>(second) & FUTEX_CMD_MASK, static_cast<int>(third), fourth);
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static auto* const real = scheduled::from_c_library<int(clockid_t, timespec*)>("clock_gettime");
  if (scheduled::own_thread == nullptr) return real(clock, time);
  const std::int64_t ns = scheduled::virtual_now().time_since_epoch().count() +
                          (clock == CLOCK_REALTIME ? scheduled::own_wall_offset_ns() : 0);
  *time = {ns / scheduled::kSecondNs, ns % scheduled::kSecondNs};
  return 0;
}

}  // extern "C"
