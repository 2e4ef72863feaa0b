#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "protocol/base/clock.h"

/// Makes a multi-threaded program deterministic. A program that links this file has its own versions of the C library's
/// functions for threads and clocks. Only one of its threads runs at a time, until it blocks, and a seeded
/// generator chooses the next. Time is virtual, and jumps to the next deadline when all threads are blocked. Test code
/// in such a program therefore needs no locks.
namespace braid::broker {

/// The threads of one simulated process. A new thread joins the group of its creator.
struct ThreadGroup {
  bool is_paused = false;
  std::chrono::nanoseconds clock_error{0};  // of the wall clock that the C library shows to these threads
};

/// Seeds the scheduler and the source of random ids, and starts the virtual clock. The process must have one thread.
void start_deterministic_threads(std::uint64_t seed);

protocol::Instant virtual_now();
protocol::WallTime virtual_wall_now();
/// Moves the wall clock alone. The shifts must never add up to less than zero.
void shift_wall_clock(std::chrono::nanoseconds shift);
/// A thread that has not named itself has the name of its creator.
std::string own_thread_name();
/// Blocks the calling thread for this much virtual time.
void pass_time(std::chrono::nanoseconds duration);
/// Lets this much time pass without running any thread, as if the process were stopped.
void suspend_threads(std::chrono::nanoseconds duration);
/// Blocks until wake_threads() names `channel`. Returns false if the timeout passed first.
bool block_on(const void* channel, std::chrono::nanoseconds timeout);
void wake_threads(const void* channel);
/// Polls the condition. Returns false if it did not hold within the timeout.
bool poll_until(const std::function<bool()>& condition, std::chrono::nanoseconds timeout);
/// Calls the function after this much virtual time, between the turns of two threads. It must not block.
void call_after(std::chrono::nanoseconds delay, std::function<void()> function);

/// Starts a detached thread. The group must outlive it, or be killed first.
void start_thread_in(ThreadGroup& group, std::function<void()> function);
/// Null unless the calling thread belongs to a group.
ThreadGroup* own_thread_group();
/// These threads never run again, so nothing on their stacks is destroyed. The caller must not be one of them.
void kill_threads(const ThreadGroup& group);

}  // namespace braid::broker
