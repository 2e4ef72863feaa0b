#include "broker/tiering/store/task_control.h"

namespace braid::broker {

void TaskControl::cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  changed_.notify_all();
}

bool TaskControl::is_cancelled() const {
  const std::lock_guard lock(mutex_);
  return is_cancelled_;
}

bool TaskControl::sleep(std::chrono::milliseconds duration) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, duration, [this] { return is_cancelled_; });
}

bool TaskControl::wait_for_signal() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return is_cancelled_ || is_signalled_; });
  is_signalled_ = false;
  return !is_cancelled_;
}

void TaskControl::signal() {
  const std::lock_guard lock(mutex_);
  is_signalled_ = true;
  changed_.notify_all();
}

}  // namespace braid::broker
