#pragma once

#include <chrono>
#include <mutex>
#include <optional>

#include "broker/tiering/service/task_store.h"

namespace braid::broker {

/// The object store as a job sees it. A call is repeated while the store is unavailable. Once one has given up, or the
/// job is cancelled, all further calls fail at once. Any thread.
class PatientStore final : public ObjectStore {
 public:
  /// The references must outlive this object. `patience` is how long one call is repeated.
  PatientStore(ObjectStore& store, TaskControl& control, const protocol::Clock& clock,
               std::chrono::milliseconds patience)
      : store_(store), control_(control), clock_(clock), patience_(patience) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override;
  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override;
  ObjectResult<> remove(std::span<const std::string> keys) override;
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override;
  void cancel() override { control_.cancel(); }
  std::string url() const override { return store_.url(); }

 private:
  template <class Call>
  auto repeat(Call call) -> decltype(call());

  ObjectStore& store_;
  TaskControl& control_;
  const protocol::Clock& clock_;
  const std::chrono::milliseconds patience_;
  std::mutex mutex_;
  std::optional<ObjectError> final_error_;  // guarded by mutex_
};

}  // namespace braid::broker
