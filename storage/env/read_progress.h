#pragma once

#include <atomic>
#include <cstdint>

namespace braid::storage {

/// Counts the steps of one thread that may wait for a disk: reads, read-ahead hints and accesses to mapped batches.
/// Another thread can then tell a long read, whose count rises, from a hung one.
class ReadProgress {
 public:
  /// Runs `work`, and counts the steps that it takes on the calling thread.
  template <class Work>
  void track(Work& work) {
    current() = this;
    work();
    current() = nullptr;
  }
  /// Any thread.
  std::uint32_t steps() const { return steps_.load(std::memory_order_relaxed); }

  /// Only the tracked thread writes the count, so this needs no locked instruction.
  static void step() {
    if (ReadProgress* const tracked = current()) tracked->steps_.store(tracked->steps() + 1, std::memory_order_relaxed);
  }

 private:
  static ReadProgress*& current() {
    thread_local ReadProgress* tracked = nullptr;
    return tracked;
  }

  std::atomic<std::uint32_t> steps_{0};
};

}  // namespace braid::storage
