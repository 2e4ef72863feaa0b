#pragma once

#include <memory>

namespace braid::broker {

/// Copy on write: returns the object for a change, after replacing it with a copy if it has another owner. It must not
/// have been created as const. Whoever publishes it to other threads must keep it until the next publication.
template <class Value>
Value& unshare(std::shared_ptr<const Value>& pointer) {
  if (pointer.use_count() > 1) pointer = std::make_shared<Value>(*pointer);
  return *std::const_pointer_cast<Value>(pointer);
}

}  // namespace braid::broker
