#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "broker/tiering/store/object_store.h"

/// The checks and errors that all back ends share.
namespace braid::broker {

inline constexpr std::string_view kObjectRangeIsIgnored =
    "the server or a proxy ignores the Range header, which reads need";
inline constexpr std::string_view kObjectIsTooLarge =
    "the store or a proxy refuses an object of this size; lower the topic's remote.upload.bytes";
inline constexpr std::string_view kObjectStoreIsFull =
    "the store is full; add space, raise its quota, or lower the retention of tiered topics";
inline constexpr std::string_view kObjectIsMissing = "it does not exist";

ObjectResult<> require_object_key(std::string_view verb, std::string_view key);
ObjectResult<> require_object_prefix(std::string_view prefix);
ObjectError cancelled_object_call(std::string_view verb, std::string_view key);

/// Makes one pass over the source. Fails if `take` does, or if the source does not have its announced size.
ObjectResult<> read_object_source(const std::string& key, ObjectSource& source,
                                  const std::function<ObjectResult<>(protocol::ByteView)>& take);

}  // namespace braid::broker
