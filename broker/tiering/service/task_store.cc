#include "broker/tiering/service/task_store.h"

#include "broker/tiering/manifest/object_keys.h"
#include "broker/tiering/service/limits.h"

namespace braid::broker {
namespace {

bool is_records_object_key(const std::string& key) {
  const std::optional<ObjectName> name = parse_object_name(key);
  return name && name->kind == ObjectName::Kind::kRecords;
}

}  // namespace

ObjectError cancelled_task_error(const std::string& key) {
  return object_error(ObjectErrorCause::kCancelled, "use", key, "the task was cancelled");
}

void TaskStore::count(Counter counter, std::uint64_t amount) const {
  parts_.broker_counters.*counter += amount;
  if (parts_.topic_counters != nullptr) parts_.topic_counters->*counter += amount;
}

void TaskStore::on_put_attempt(const std::string& key) {
  if (is_records_object_key(key)) count(&RemoteWriteCounters::copy_requests);
}

bool TaskStore::on_error(const ObjectError& error) {
  if (!is_store_error(error)) return false;
  const bool is_upload = activity_ == StoreActivity::kUpload;
  count(is_upload ? &RemoteWriteCounters::copy_errors : &RemoteWriteCounters::delete_errors);
  parts_.health.failed(activity_, error);
  if (!is_upload) return false;
  if (error.transient() && ++failures_ % kUploadRequestAttempts != 0) return true;
  const ObjectResult<ObjectPart> other = parts_.store.get(parts_.absent_key, {0, 1});
  return other.has_error() && !other.error().not_found();
}

ObjectResult<> TaskStore::put(const std::string& key, ObjectSource& source) {
  TRY_DO(RetryingStore::put(key, source));
  if (is_records_object_key(key)) count(&RemoteWriteCounters::copy_bytes, source.size_bytes());
  failures_ = 0;
  parts_.health.succeeded(activity_);
  return {};
}

ObjectResult<> TaskStore::remove(std::span<const std::string> keys) {
  if (keys.empty()) return {};
  count(&RemoteWriteCounters::delete_requests, keys.size());
  return RetryingStore::remove(keys);
}

}  // namespace braid::broker
