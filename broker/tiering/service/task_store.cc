#include "broker/tiering/service/task_store.h"

#include "broker/tiering/manifest/object_keys.h"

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

ObjectError cancelled_task_error(const std::string& key) {
  return object_error(ObjectErrorCause::kCancelled, "use", key, "the task was cancelled");
}

void TaskStore::count(Counter counter, std::uint64_t amount) const {
  parts_.broker_counters.*counter += amount;
  if (parts_.topic_counters != nullptr) parts_.topic_counters->*counter += amount;
}

template <class Call>
auto TaskStore::attempt(const std::string& key, Call call) -> decltype(call()) {
  const bool is_upload = activity_ == StoreActivity::kUpload;
  backoff_.reset();
  while (!parts_.control.is_cancelled()) {
    auto result = call();
    if (result.has_value() || !is_store_error(result.error())) return result;
    count(is_upload ? &RemoteWriteCounters::copy_errors : &RemoteWriteCounters::delete_errors);
    parts_.health.failed(activity_, result.error());
    if (!is_upload) return result;
    parts_.control.sleep(backoff_.next());
  }
  return cancelled_task_error(key);
}

ObjectResult<> TaskStore::put(const std::string& key, ObjectSource& source) {
  const std::optional<ObjectName> name = parse_object_name(key);
  const bool has_records = name && name->kind == ObjectName::Kind::kRecords;
  TRY_DO(attempt(key, [&] {
    if (has_records) count(&RemoteWriteCounters::copy_requests);
    return parts_.store.put(key, source);
  }));
  if (has_records) count(&RemoteWriteCounters::copy_bytes, source.size_bytes());
  parts_.health.succeeded(activity_);
  return {};
}

ObjectResult<ObjectPart> TaskStore::get(const std::string& key, ObjectRange range) {
  return attempt(key, [&] { return parts_.store.get(key, range); });
}

ObjectResult<> TaskStore::remove(std::span<const std::string> keys) {
  if (keys.empty()) return {};
  count(&RemoteWriteCounters::delete_requests, keys.size());
  return attempt(keys.front(), [&] { return parts_.store.remove(keys); });
}

ObjectResult<ObjectPage> TaskStore::list(const ObjectQuery& query) {
  return attempt(query.prefix, [&] { return parts_.store.list(query); });
}

}  // namespace braid::broker
