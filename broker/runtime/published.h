#pragma once

#include <memory>
#include <mutex>
#include <utility>

namespace braid::broker {

/// A value that one thread replaces as a whole and any thread reads: readers keep what they have loaded, which never
/// changes.
template <class T>
class Published {
 public:
  explicit Published(std::shared_ptr<const T> first) : current_(std::move(first)) {}

  /// Any thread; never null.
  std::shared_ptr<const T> load() const {
    const std::lock_guard lock(mutex_);
    return current_;
  }
  /// The owner. The old value is released outside the lock.
  void publish(std::shared_ptr<const T> next) {
    const std::lock_guard lock(mutex_);
    current_.swap(next);
  }

 private:
  // In libstdc++ 16, an atomic shared_ptr ends a load with a relaxed unlock, so the load races with the next store.
  mutable std::mutex mutex_;
  std::shared_ptr<const T> current_;
};

}  // namespace braid::broker
