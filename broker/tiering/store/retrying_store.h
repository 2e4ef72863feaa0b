#pragma once

#include <chrono>
#include <mutex>
#include <optional>

#include "broker/runtime/backoff.h"
#include "broker/tiering/store/object_store.h"
#include "broker/tiering/store/task_control.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Retries the calls of one task or command through an outage of the store, until its TaskControl is cancelled.
/// cancel() does not affect other users of the store. Any thread.
class RetryingStore : public ObjectStore {
 public:
  /// A call that still fails after `duration` cancels the TaskControl. All calls then fail with that call's error.
  struct Timeout {
    const protocol::Clock& clock;
    std::chrono::milliseconds duration;
  };

  /// The store, the control and the clock must outlive this object.
  RetryingStore(ObjectStore& store, TaskControl& control, Backoff backoff, std::optional<Timeout> timeout)
      : store_(store), control_(control), backoff_(backoff), timeout_(timeout) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override;
  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override;
  ObjectResult<> remove(std::span<const std::string> keys) override;
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override;
  void cancel() override { control_.cancel(); }
  std::string url() const override { return store_.url(); }

 private:
  /// Called before each attempt of a put.
  virtual void on_put_attempt(const std::string& /*key*/) {}
  /// Called after each failed attempt. Returns whether to retry.
  virtual bool on_error(const ObjectError& error) { return error.transient(); }

  template <class Call>
  auto retry(Call call) -> decltype(call());

  ObjectStore& store_;
  TaskControl& control_;
  const Backoff backoff_;
  const std::optional<Timeout> timeout_;
  std::mutex mutex_;
  std::optional<ObjectError> final_error_;  // guarded by mutex_
};

}  // namespace braid::broker
