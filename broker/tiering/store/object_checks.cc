#include "broker/tiering/store/object_checks.h"

namespace braid::broker {

ObjectResult<> require_object_key(std::string_view verb, std::string_view key) {
  if (is_object_key(key)) return {};
  return object_error(ObjectErrorCause::kRejected, verb, key, "the key is not valid");
}

ObjectResult<> require_object_prefix(std::string_view prefix) {
  if (prefix.empty() || (prefix.ends_with('/') && is_object_key(prefix.substr(0, prefix.size() - 1)))) return {};
  return object_error(ObjectErrorCause::kRejected, "list", prefix, "the prefix is not valid");
}

ObjectError cancelled_object_call(std::string_view verb, std::string_view key) {
  return object_error(ObjectErrorCause::kCancelled, verb, key, "the store is closed");
}

ObjectResult<> read_object_source(const std::string& key, ObjectSource& source,
                                  const std::function<ObjectResult<>(protocol::ByteView)>& take) {
  std::uint64_t unread_bytes = source.size_bytes();
  source.rewind();
  for (;;) {
    const Outcome<protocol::ByteView> piece = source.next();
    if (piece.has_error()) return object_error(ObjectErrorCause::kSource, "write", key, piece.error().message);
    if (piece->empty() && unread_bytes == 0) return {};
    if (piece->empty() || piece->size() > unread_bytes)
      return object_error(ObjectErrorCause::kSource, "write", key, "the content does not have the announced size");
    unread_bytes -= piece->size();
    TRY_DO(take(*piece));
  }
}

}  // namespace braid::broker
