#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace braid::broker {

/// Lets the lane end the waits of a task on another thread. Any thread.
class TaskControl {
 public:
  void cancel();
  bool is_cancelled() const;
  /// These two return false if the task is cancelled.
  bool sleep(std::chrono::milliseconds duration);
  bool wait_for_signal();
  void signal();

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  bool is_cancelled_ = false;
  bool is_signalled_ = false;
};

}  // namespace braid::broker
