#include "broker/tiering/service/isolating_store.h"

#include <algorithm>
#include <array>
#include "broker/tiering/service/limits.h"

namespace braid::broker {

ObjectResult<ObjectPart> IsolatingStore::get(const std::string& key, ObjectRange range) {
  const auto has_failed = [](const ObjectResult<ObjectPart>& part) {
    return part.has_error() && !part.error().not_found() && part.error().cause != ObjectErrorCause::kCancelled;
  };
  const protocol::Instant began = clock_.now();
  ObjectResult<ObjectPart> part = store_.get(key, range);
  bool fails_alone = has_failed(part) && serves_other_object(key);
  if (fails_alone) {
    part = store_.get(key, range);  // an outage may just have ended
    fails_alone = has_failed(part);
  }
  const std::lock_guard lock(mutex_);
  if (part.has_value()) read_key_ = key;
  if (!fails_alone) {
    failing_since_.erase(key);
    return part;
  }
  if (failing_since_.size() == kFailingObjectsMax) failing_since_.clear();
  const protocol::Instant since = failing_since_.try_emplace(key, began).first->second;
  if (part.error().transient() && clock_.now() - since < patience_) return part;
  return ObjectError{ObjectErrorCause::kDamaged, key, part.error().message + " (the store serves other objects)"};
}

ObjectResult<ObjectPage> IsolatingStore::list(const ObjectQuery& query) {
  TRY(ObjectPage page, store_.list(query));
  const std::lock_guard lock(mutex_);
  if (listed_key_.empty() && !page.objects.empty()) listed_key_ = page.objects.front().key;
  return page;
}

bool IsolatingStore::serves_other_object(const std::string& key) {
  std::unique_lock lock(mutex_);
  const std::array others{read_key_, listed_key_};
  lock.unlock();
  return std::ranges::any_of(others, [&](const std::string& other) {
    return !other.empty() && other != key && store_.get(other, {0, 1}).has_value();
  });
}

}  // namespace braid::broker
