#pragma once

#include <system_error>
#include <thread>
#include <utility>

namespace braid::storage {

/// Prints the cause and the limits to check, runs the handlers of std::at_quick_exit, and exits with 1.
[[noreturn]] void exit_out_of_threads(const std::system_error& failure);

/// Starts a thread that the program cannot work without, or exits. An exception would unwind objects whose other
/// threads are running, and wait for those forever. Exiting is safe, because the next start recovers from the log.
template <class Thread = std::thread, class Function>
Thread start_thread(Function&& function) {
  try {
    return Thread(std::forward<Function>(function));
  } catch (const std::system_error& failure) {
    exit_out_of_threads(failure);
  }
}

}  // namespace braid::storage
