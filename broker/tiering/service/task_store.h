#pragma once

#include <atomic>
#include <cstdint>

#include "broker/runtime/backoff.h"
#include "broker/tiering/service/store_health.h"
#include "broker/tiering/store/retrying_store.h"

namespace braid::broker {

/// The object store as one task sees it. It counts requests and reports errors. The calls of an upload are repeated,
/// under the same key, during an outage of the store. A call that the store refuses while it serves others fails,
/// which frees the thread for other partitions. One thread at a time.
class TaskStore final : public RetryingStore {
 public:
  /// All of it must outlive the TaskStore.
  struct Parts {
    ObjectStore& store;
    StoreHealth& health;
    TaskControl& control;
    RemoteWriteCounters& broker_counters;
    RemoteWriteCounters* topic_counters = nullptr;
    std::string absent_key = {};  // a read of it shows whether the store is up
  };

  TaskStore(Parts parts, StoreActivity activity, Backoff backoff)
      : RetryingStore(parts.store, parts.control, backoff, std::nullopt),
        parts_(std::move(parts)),
        activity_(activity) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override;
  ObjectResult<> remove(std::span<const std::string> keys) override;

 private:
  using Counter = std::atomic<std::uint64_t> RemoteWriteCounters::*;

  void count(Counter counter, std::uint64_t amount = 1) const;
  void on_put_attempt(const std::string& key) override;
  bool on_error(const ObjectError& error) override;

  const Parts parts_;
  const StoreActivity activity_;
  int failures_ = 0;  // since the last object was stored
};

ObjectError cancelled_task_error(const std::string& key);

}  // namespace braid::broker
