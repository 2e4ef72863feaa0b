#include "broker/tiering/admin/patient_store.h"

namespace braid::broker {

template <class Call>
auto PatientStore::repeat(Call call) -> decltype(call()) {
  const protocol::Instant deadline = clock_.now() + patience_;
  Backoff backoff(std::chrono::milliseconds(50), std::chrono::seconds(2));
  while (!control_.is_cancelled()) {
    auto result = call();
    if (result.has_value() || !result.error().transient()) return result;
    if (clock_.now() >= deadline) {
      const std::lock_guard lock(mutex_);
      if (!final_error_) final_error_ = result.error();
      control_.cancel();
    }
    control_.sleep(backoff.next());
  }
  const std::lock_guard lock(mutex_);
  return final_error_.value_or(ObjectError{ObjectErrorCause::kCancelled, {}, "the command was cancelled"});
}

ObjectResult<> PatientStore::put(const std::string& key, ObjectSource& source) {
  return repeat([&] { return store_.put(key, source); });
}

ObjectResult<ObjectPart> PatientStore::get(const std::string& key, ObjectRange range) {
  return repeat([&] { return store_.get(key, range); });
}

ObjectResult<> PatientStore::remove(std::span<const std::string> keys) {
  return repeat([&] { return store_.remove(keys); });
}

ObjectResult<ObjectPage> PatientStore::list(const ObjectQuery& query) {
  return repeat([&] { return store_.list(query); });
}

}  // namespace braid::broker
