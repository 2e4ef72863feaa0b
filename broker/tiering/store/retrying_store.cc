#include "broker/tiering/store/retrying_store.h"

namespace braid::broker {

template <class Call>
auto RetryingStore::retry(Call call) -> decltype(call()) {
  const protocol::Instant started = timeout_ ? timeout_->clock.now() : protocol::Instant();
  Backoff backoff = backoff_;
  while (!control_.is_cancelled()) {
    auto result = call();
    if (result.has_value() || !on_error(result.error())) return result;
    if (timeout_ && timeout_->clock.now() - started >= timeout_->duration) {
      const std::lock_guard lock(mutex_);
      if (!final_error_) final_error_ = result.error();
      control_.cancel();
    }
    control_.sleep(backoff.next());
  }
  const std::lock_guard lock(mutex_);
  return final_error_.value_or(ObjectError{ObjectErrorCause::kCancelled, {}, "the command was cancelled"});
}

ObjectResult<> RetryingStore::put(const std::string& key, ObjectSource& source) {
  return retry([&] {
    on_put_attempt(key);
    return store_.put(key, source);
  });
}

ObjectResult<ObjectPart> RetryingStore::get(const std::string& key, ObjectRange range) {
  return retry([&] { return store_.get(key, range); });
}

ObjectResult<> RetryingStore::remove(std::span<const std::string> keys) {
  return retry([&] { return store_.remove(keys); });
}

ObjectResult<ObjectPage> RetryingStore::list(const ObjectQuery& query) {
  return retry([&] { return store_.list(query); });
}

}  // namespace braid::broker
