#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "broker/runtime/backoff.h"
#include "broker/tiering/service/store_health.h"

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

/// The object store as one task sees it. It counts requests and reports errors. The calls of an upload are repeated,
/// under the same key, for as long as the store fails and the task is not cancelled. One thread at a time.
class TaskStore final : public ObjectStore {
 public:
  /// All of it must outlive the TaskStore.
  struct Parts {
    ObjectStore& store;
    StoreHealth& health;
    TaskControl& control;
    RemoteWriteCounters& broker_counters;
    RemoteWriteCounters* topic_counters = nullptr;
  };

  TaskStore(const Parts& parts, StoreActivity activity, Backoff backoff)
      : parts_(parts), activity_(activity), backoff_(backoff) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override;
  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override;
  ObjectResult<> remove(std::span<const std::string> keys) override;
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override;
  void cancel() override { parts_.control.cancel(); }
  std::string url() const override { return parts_.store.url(); }

 private:
  using Counter = std::atomic<std::uint64_t> RemoteWriteCounters::*;

  void count(Counter counter, std::uint64_t amount = 1) const;
  template <class Call>
  auto attempt(const std::string& key, Call call) -> decltype(call());

  const Parts parts_;
  const StoreActivity activity_;
  Backoff backoff_;
};

ObjectError cancelled_task_error(const std::string& key);

}  // namespace braid::broker
